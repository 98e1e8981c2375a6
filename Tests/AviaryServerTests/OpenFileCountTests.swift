import AviarySystem
import TestSupport
import Testing

@Suite(.unit)
struct OpenFileCountTests {
    /// In a process of its own, since other tests open and close files.
    @Test func `the count of open files is that of the listed descriptors`() async {
        await #expect(processExitsWith: .success) {
            // A listing includes the descriptor that reads it.
            let listedCount = Files.names(in: "/proc/self/fd")?.count
            precondition(Files.entryCount(in: "/proc/self/fd") == listedCount)
            precondition(OwnProcess.openFileCount + 1 == listedCount)
        }
    }
}
