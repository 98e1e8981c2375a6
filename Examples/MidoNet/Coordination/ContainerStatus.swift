/// What a host says of itself that runs containers.
struct ContainerCapacity: Codable, Hashable, Sendable {
    /// How often it should be chosen; 0 for never.
    var weight = 1
    /// How many containers it takes; nil for any number.
    var quota: Int?
    /// The names of the commands that it offers.
    var commands: [String]?
}

/// What a host says of a container that it was given.
struct ContainerStatus: Codable, Hashable, Sendable {
    enum Code: String, Codable, Sendable {
        case starting = "STARTING"
        case running = "RUNNING"
        case stopping = "STOPPING"
        case stopped = "STOPPED"
        case error = "ERROR"
    }

    var code: Code
    var host: String
    /// Of the network, in the host's kernel.
    var namespace = ""
    var interface = ""
    var message = ""
}
