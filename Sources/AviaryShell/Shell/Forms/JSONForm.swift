import AviaryBulkTools
import AviaryClient
import AviaryText

extension JSONWriter {
    mutating func add(stat: Stat) {
        beginObject("stat")
        add(stat)
        endObject()
    }
}

extension Shell {
    func printJSON(_ answer: Answer) {
        console.json { json in
            json.beginObject()
            Self.write(answer, to: &json)
            json.endObject()
        }
    }

    private static func write(_ answer: Answer, to json: inout JSONWriter) {
        switch answer {
        case .done: json.add("done", true)
        case .created(let path): json.add("created", path)
        case .data(let path, let data, _, _):
            json.add("path", path)
            json.add(textOf: data.isNull ? nil : data.data)
            json.add(stat: data.stat)
        case .children(let path, let children, _):
            json.add("path", path)
            json.add("children", children.names.sorted(by: TreeWalk.isOrdered))
            json.add(stat: children.stat)
        case .listing(let path, let children):
            json.add("path", path)
            json.add("children", children.map(\.name).sorted(by: TreeWalk.isOrdered))
        case .stat(let path, let stat):
            json.add("path", path)
            json.add(stat: stat)
        case .acl(let path, let acl, _):
            json.add("path", path)
            json.add("acl", acl.acl)
            json.add(stat: acl.stat)
        case .number(let path, let name, let number):
            json.add("path", path)
            json.add(name, number)
        case .paths(let name, let paths):
            json.add(name, paths.map(\.description))
        case .identities(let identities):
            json.beginArray("identities")
            for identity in identities {
                json.beginObject()
                json.add("scheme", identity.scheme.description)
                json.add("id", identity.id.description)
                json.endObject()
            }
            json.endArray()
        case .text(let text, let name): json.add(name, text)
        }
    }
}
