import AviaryWire

@testable import AviaryCore
@testable import AviaryLoad

extension CoreHarness {
    func reading() -> LoadReading { core.takeLoadReading(at: now) }

    /// A history that begins now.
    func history() -> LoadHistory {
        _ = reading()
        return LoadHistory(seed: 1, at: now.monotonicMilliseconds)
    }

    /// Lets a second pass, and takes a reading as the driver does.
    @discardableResult
    func record(into history: inout LoadHistory) -> Stall? {
        advance(milliseconds: 1000)
        return history.add(reading(), at: now.monotonicMilliseconds)
    }

    func report(of history: LoadHistory, seconds: Int = 10) -> LoadReport {
        history.report(
            seconds: seconds, connected: Set(core.connectionViews.map { "\($0.session)" }))
    }

    func reload(_ tenants: [Tenant]) {
        var settings = core.liveSettings
        settings.tenants = tenants
        core.adopt(settings, into: &effects)
        while core.isRecountingWatches { core.recountWatches() }
        carry(&effects)
    }
}
