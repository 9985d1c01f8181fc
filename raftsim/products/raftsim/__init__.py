"""raftsim's own servers, described like a product so that `why`, `twin`, and `plan` can treat them the same way."""
