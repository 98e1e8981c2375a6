"""The manual's examples, procedures and promises."""
