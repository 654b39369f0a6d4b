//! Structures of requests whose members are only read.

/// Defines a structure with an `Option` for each member, and how it is read. The text is its name in the service's errors.
macro_rules! shape {
    ($visibility:vis struct $shape:ident as $name:literal { $($member:literal => $field:ident: $of:ty),+ $(,)? }) => {
        #[derive(Default)]
        $visibility struct $shape {
            $($field: Option<$of>),+
        }

        impl stator_protocol::Shape for $shape {
            fn mismatch(found: stator_protocol::JsonKind) -> String {
                found.instead_of_structure($name)
            }

            fn from_object<'de, A: serde::de::MapAccess<'de>>(
                object: A,
                scope: &stator_protocol::Scope,
            ) -> Result<Self, A::Error> {
                let mut it = Self::default();
                stator_protocol::read_members(object, scope, |name, member| match name {
                    $($member => member.set(&mut it.$field),)+
                    _ => member.ignore(),
                })?;
                Ok(it)
            }
        }
    };
}

pub(crate) use shape;
