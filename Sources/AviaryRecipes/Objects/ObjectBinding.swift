/// Two properties that refer to each other, such as a network's ports and a port's network. An
/// ``ObjectStore`` updates each property when the other changes.
public struct ObjectBinding: Sendable {
    /// How deleting an object affects the objects that it refers to.
    public enum OnDelete: Hashable, Sendable {
        /// Their references to the deleted object are removed.
        case clear
        /// The referenced objects are deleted as well.
        case cascade
        /// The object cannot be deleted while it refers to other objects.
        case refuse
    }

    let sides: [Side]

    /// - `leftDeletion`: the action to take when the left object is deleted.
    /// - `rightDeletion`: the action to take when the right object is deleted.
    public init<
        Left: StoredObject, LeftMember: References & Sendable,
        Right: StoredObject, RightMember: References & Sendable
    >(
        _ left: any WritableKeyPath<Left, LeftMember> & Sendable, _ leftDeletion: OnDelete,
        _ right: any WritableKeyPath<Right, RightMember> & Sendable, _ rightDeletion: OnDelete
    ) {
        let one = End(left)
        let other = End(right)
        sides = [
            Side(near: one, far: other, onDelete: leftDeletion),
            Side(near: other, far: one, onDelete: rightDeletion),
        ]
    }

    /// One of the two properties, type-erased.
    struct End: Sendable {
        let type: any StoredObject.Type
        let ids: @Sendable (any StoredObject) -> [String]
        /// Returns nil if the property cannot accept the id.
        let adding: @Sendable (any StoredObject, String) -> (any StoredObject)?
        let removing: @Sendable (any StoredObject, String) -> any StoredObject

        init<Object: StoredObject, Member: References & Sendable>(
            _ member: any WritableKeyPath<Object, Member> & Sendable
        ) {
            type = Object.self
            ids = { ($0 as? Object)?[keyPath: member].referenced ?? [] }
            adding = { object, id in
                guard var object = object as? Object, object[keyPath: member].add(id) else {
                    return nil
                }
                return object
            }
            removing = { object, id in
                guard var changed = object as? Object else { return object }
                changed[keyPath: member].remove(id)
                return changed
            }
        }
    }

    /// A binding as seen from one of its ends.
    struct Side: Sendable {
        let near: End
        let far: End
        let onDelete: OnDelete
    }
}
