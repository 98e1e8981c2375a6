import CGlibc
import Glibc

package enum FileKind: Hashable {
    case file
    case directory
    case absent

    package init(_ path: String) {
        var file = aviary_file()
        guard unsafe aviary_look(AT_FDCWD, path, 0, &file) == 0 else {
            self = .absent
            return
        }
        self = file.is_directory != 0 ? .directory : .file
    }
}
