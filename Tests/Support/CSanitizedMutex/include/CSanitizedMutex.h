// Nothing to declare: the linker redirects calls to mutex.c.
