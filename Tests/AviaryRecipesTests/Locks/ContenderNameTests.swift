import AviaryClient
import TestSupport
import Testing

@testable import AviaryRecipes

/// The client that owns a lock node.
@Suite(.sessions)
struct ContenderNameTests {
    @Test(
        arguments: [
            ("_c_8ad1f1ae-5f1c-4b0e-9c46-3a3b2d6e1f00-lock-0000000007", 7, false),
            ("_c_8ad1f1ae-5f1c-4b0e-9c46-3a3b2d6e1f00-latch-0000000012", 12, false),
            ("_c_8ad1f1ae-5f1c-4b0e-9c46-3a3b2d6e1f00-__READ__0000000003", 3, true),
            ("_c_8ad1f1ae-5f1c-4b0e-9c46-3a3b2d6e1f00-__WRIT__0000000004", 4, false),
            ("8ad1f1ae5f1c4b0e9c463a3b2d6e1f00__lock__0000000005", 5, false),
            ("8ad1f1ae5f1c4b0e9c463a3b2d6e1f00__rlock__0000000006", 6, true),
            ("x-0100000000000042-0000000008", 8, false),
            ("x--72057594037927870-0000000009", 9, false),
            ("a-lock-2147483647", .max, false), ("a-lock--2147483648", .min, false),
        ] as [(String, Int32, Bool)])
    func `node names of known lock recipes are parsed`(name: String, number: Int32, isShared: Bool)
    {
        let contender = ContenderName(name)
        #expect(contender?.number == number)
        #expect(contender?.isShared == isShared)
    }

    @Test(arguments: [
        "", "7", "lock", "-lock-", "0-first", "qn-0000000001", "x-0000000001", "-lock-99999999999",
        "_c_8ad1f1ae-5f1c-4b0e-9c46-3a3b2d6e1f00-member-0000000001", "-lock-0000000001-",
    ])
    func `other node names are not contenders`(name: String) {
        #expect(ContenderName(name) == nil)
    }

    @Test func `sequence numbers near or past overflow are refused`() {
        #expect(
            LockQueue.isUsable(0) && LockQueue.isUsable(1 << 30)
                && LockQueue.isUsable(Int32.max - 1 << 20))
        for number: Int32? in [nil, -1, .min, .max, .max - (1 << 20) + 1] {
            #expect(!LockQueue.isUsable(number))
        }
    }
}
