#if ServiceLifecycle
    public import ServiceLifecycle

    /// In a `ServiceGroup`, a graceful shutdown closes the session once its holders have stopped.
    extension ZooKeeper: Service {}
#endif
