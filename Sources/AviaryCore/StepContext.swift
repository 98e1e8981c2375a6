/// The time and the settings that every part of the core reads during a step, and the output that
/// it adds to.
struct StepContext: ~Copyable, Sendable {
    /// The bytes that are copied in one unit of work.
    static let bytesPerWork = 256

    let settings: ServerSettings
    /// The current time, as last supplied by the driver.
    var now: Now
    /// The driver's effects during a step; otherwise empty.
    var effects = StepEffects()
    var statistics = Statistics()
    var load: LoadMeter
    /// The work done in this turn of a connection; see `ServerSettings.maximumTurnWork`.
    var turnWork = 0
}
