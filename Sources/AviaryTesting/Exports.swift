// SessionID and related types.
@_exported public import AviaryWire
