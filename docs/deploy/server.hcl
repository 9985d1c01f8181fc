# /etc/raftsim.d/server.hcl. Use the same file on all three machines, and change only the name.
name     = "n1"
data_dir = "/var/lib/raftsim"

bind_addr = "0.0.0.0"

server {
  enabled          = true
  bootstrap_expect = 3

  server_join {  # lets a server rejoin if it was removed while it was down
    retry_join = ["10.0.0.1:4647", "10.0.0.2:4647", "10.0.0.3:4647"]
  }
}

raftsim {
  servers = [
    { name = "n1", address = "10.0.0.1:4647" },
    { name = "n2", address = "10.0.0.2:4647" },
    { name = "n3", address = "10.0.0.3:4647" },
  ]
}
