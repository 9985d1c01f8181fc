"""HashiCorp Vault with integrated storage."""
