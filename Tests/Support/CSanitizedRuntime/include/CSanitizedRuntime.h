// Nothing to declare: the linker redirects calls to this target.
