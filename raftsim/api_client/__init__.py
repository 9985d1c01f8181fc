"""The HTTP client of the commands, with the general options that say which server it talks to."""
