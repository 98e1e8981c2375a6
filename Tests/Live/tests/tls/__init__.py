"""TLS, certificates, and the sites that `aviary init` makes."""
