//! In the record of a table: the overrides of its replicas.

use stator_model::overrides::{Setting, SettingValue, Slot};
use stator_model::scaling::Dimension;
use stator_model::{Access, TableClass};

use super::scaling;

type Version = (u64, Option<SettingValue>);

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Override {
    /// 1 class, 2 key, 3 auto-scaling of reads, 4 read units, 5 cap of reads.
    #[prost(uint32, tag = "1")]
    setting: u32,
    #[prost(string, optional, tag = "2")]
    index: Option<String>,
    /// Absent: it is the base.
    #[prost(string, optional, tag = "3")]
    region: Option<String>,
    #[prost(uint32, tag = "4")]
    life: u32,
    #[prost(fixed64, tag = "5")]
    changed: u64,
    /// Absent: it is removed.
    #[prost(oneof = "Value", tags = "6, 7, 8, 9, 10")]
    value: Option<Value>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Value {
    /// 0 standard, 1 infrequent access.
    #[prost(uint32, tag = "6")]
    Class(u32),
    #[prost(string, tag = "7")]
    Key(String),
    #[prost(message, tag = "8")]
    Target(scaling::Target),
    #[prost(uint64, tag = "9")]
    Units(u64),
    #[prost(bool, tag = "10")]
    Off(bool),
}

impl Override {
    pub(super) fn new(((setting, member), (changed, value)): (&Slot, &Version)) -> Self {
        let (region, life) = member.clone().unzip();
        let reads = Dimension { index: None, access: Access::Read };
        Self {
            setting: match setting {
                Setting::Class => 1,
                Setting::Key => 2,
                Setting::ReadScaling(_) => 3,
                Setting::ReadUnits(_) => 4,
                Setting::ReadCap(_) => 5,
            },
            index: setting.index().map(str::to_owned),
            region,
            life: life.unwrap_or(0),
            changed: *changed,
            value: value.as_ref().map(|value| match value {
                SettingValue::Class(TableClass::Standard) => Value::Class(0),
                SettingValue::Class(TableClass::InfrequentAccess) => Value::Class(1),
                SettingValue::Key(key) => Value::Key(key.clone()),
                SettingValue::Target(target) => Value::Target(scaling::message((&reads, target))),
                SettingValue::Units(units) => Value::Units(*units),
                SettingValue::Off => Value::Off(true),
            }),
        }
    }

    /// `None` if a field holds what cannot be.
    pub(super) fn read(self) -> Option<(Slot, Version)> {
        let setting = match self.setting {
            1 => Setting::Class,
            2 => Setting::Key,
            3 => Setting::ReadScaling(self.index),
            4 => Setting::ReadUnits(self.index),
            5 => Setting::ReadCap(self.index),
            _ => return None,
        };
        let value = match self.value {
            None => None,
            Some(Value::Class(0)) => Some(SettingValue::Class(TableClass::Standard)),
            Some(Value::Class(1)) => Some(SettingValue::Class(TableClass::InfrequentAccess)),
            Some(Value::Class(_)) => return None,
            Some(Value::Key(key)) => Some(SettingValue::Key(key)),
            Some(Value::Target(target)) => Some(SettingValue::Target(scaling::target(target).1)),
            Some(Value::Units(units)) => Some(SettingValue::Units(units)),
            Some(Value::Off(_)) => Some(SettingValue::Off),
        };
        Some(((setting, self.region.map(|region| (region, self.life))), (self.changed, value)))
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;

    #[test]
    fn an_override_has_its_bytes() {
        let slot = (Setting::ReadUnits(Some("i".to_owned())), Some(("r".to_owned(), 2)));
        let version = (7, Some(SettingValue::Units(9)));
        let bytes = b"\x08\x04\x12\x01i\x1a\x01r\x20\x02\x29\x07\0\0\0\0\0\0\0\x48\x09";
        assert_eq!(Override::new((&slot, &version)).encode_to_vec(), bytes);
        assert_eq!(Override::decode(&bytes[..]).unwrap().read(), Some((slot, version)));
    }
}
