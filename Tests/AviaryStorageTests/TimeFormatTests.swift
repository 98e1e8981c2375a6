import AviaryText
import TestSupport
import Testing

@Suite(.unit)
struct TimeFormatTests {
    @Test(arguments: [
        "Fri Jan  1 06:24:20 PM UTC 2027", "Fri 01 Jan 2027 06:24:20 PM UTC",
        "Fri 2027-01-01 18:24:20 UTC",
        "20270101T182420Z", "20270101182420", "20270101182420000", "20270101T192420+0100",
        "@1798827860",
        "1798827860000000",
        "1798827860000000000",
    ])
    func `a time is read as common tools print it`(text: String) {
        #expect(Timestamp(text)?.text == "2027-01-01T18:24:20.000Z")
    }

    @Test func `noon, midnight and impossible times are told apart`() {
        #expect(Timestamp("2027-01-01 12:00 AM") == Timestamp("20270101"))
        #expect(Timestamp("2027-01-01 12:00 PM")?.text == "2027-01-01T12:00:00.000Z")
        #expect(Timestamp("2027-01-01 13:00 PM") == nil)
        #expect(Timestamp("20271301182420") == nil)
        #expect(Timestamp("2000000000")?.milliseconds == 2_000_000_000_000)
    }
}
