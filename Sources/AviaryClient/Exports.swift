// The types in the client's API: Path, Stat, ACL, CreateMode, Zxid and so on.
@_exported public import AviaryWire
