"""etcd, accessed through its JSON gateway."""
