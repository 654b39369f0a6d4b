//! Settings of a table in requests and in replies: `TableClass`, `DeletionProtectionEnabled`, `SSESpecification`.

use serde::de::MapAccess;
use stator_model::{
    Encryption, EncryptionDraft, EncryptionFault, SettingsRefusal, SettingsUpdate, SseType,
    TableClass, TableDescription, limits,
};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Member, Scope, Shape, read_members};

use crate::ServiceInfo;
use crate::constraint::{Violations, invalid};
use crate::options::Choice;

/// Members of CreateTable and UpdateTable that are settings.
#[derive(Default)]
pub(crate) struct SettingsMembers {
    class: Option<String>,
    deletion_protection: Option<bool>,
    encryption: Option<EncryptionMember>,
}

impl SettingsMembers {
    /// Takes a member that is a setting. `others` takes any other one.
    pub(crate) fn read<'de, 'a, A: MapAccess<'de>>(
        &mut self,
        name: &str,
        member: Member<'a, A>,
        others: impl FnOnce(Member<'a, A>) -> Result<(), A::Error>,
    ) -> Result<(), A::Error> {
        match name {
            "TableClass" => member.set(&mut self.class),
            "DeletionProtectionEnabled" => member.set(&mut self.deletion_protection),
            "SSESpecification" => member.set(&mut self.encryption),
            _ => others(member),
        }
    }

    /// The settings that a request asks for, checked by the model's constraints.
    pub(crate) fn check(self, violations: &mut Violations) -> SettingsDraft {
        SettingsDraft {
            class: self.class,
            deletion_protection: self.deletion_protection,
            encryption: self.encryption.map(|it| it.check("sSESpecification", violations)),
        }
    }
}

/// Settings that a request asks for.
pub(crate) struct SettingsDraft {
    class: Option<String>,
    deletion_protection: Option<bool>,
    encryption: Option<EncryptionDraft>,
}

impl SettingsDraft {
    /// What they come to.
    ///
    /// # Errors
    /// ValidationException for what cannot be.
    pub(crate) fn update(self) -> Result<SettingsUpdate, ApiError> {
        Ok(SettingsUpdate {
            class: self.class.as_deref().map(table_class).transpose()?,
            deletion_protection: self.deletion_protection,
            encryption: self.encryption.map(EncryptionDraft::check).transpose().map_err(fault)?,
            ..SettingsUpdate::default()
        })
    }
}

/// Which settings change, and what UpdateTable answers if anything else changes with one.
pub(crate) fn alone(update: &SettingsUpdate) -> [(bool, &'static str); 3] {
    [
        (
            update.encryption.is_some(),
            "Server-Side Encryption modification must be the only operation in the request",
        ),
        (
            update.class.is_some(),
            "TableClass modification must be the only operation in the request",
        ),
        (
            update.deletion_protection.is_some(),
            "DeletionProtection modification must be the only operation in the request",
        ),
    ]
}

/// The error of a setting that cannot be updated so.
pub(crate) fn refused(refusal: SettingsRefusal) -> ApiError {
    invalid(match refusal {
        SettingsRefusal::DefaultEncryption => "Table is already encrypted by default",
        SettingsRefusal::SameKey => {
            "Table is already encrypted with given KMSMasterKeyId. Use KMSMasterKeyId parameter if you \
             want to change Master Key"
        }
    })
}

/// Writes the settings of a table that a change has just made of `before`, if there was one. What has its default is left
/// out, as the service leaves it out.
pub(crate) fn write(
    description: &mut JsonWriter,
    table: &TableDescription,
    before: Option<&TableDescription>,
    service: &ServiceInfo,
) {
    let settings = &table.settings;
    description.member("DeletionProtectionEnabled").flag(settings.deletion_protection);
    if settings.class != TableClass::Standard || table.history.class.is_some() {
        description.member("TableClassSummary").object(|summary| {
            summary.member("TableClass").text(settings.class.name());
            if let Some(changed) = table.history.class {
                summary.member("LastUpdateDateTime").timestamp(changed);
            }
        });
    }
    let before = before.map(|before| &before.settings.encryption);
    let (status, shown) = match before.filter(|before| **before != settings.encryption) {
        Some(before) if settings.encryption == Encryption::Default => ("UPDATING", before),
        Some(_) => ("UPDATING", &settings.encryption),
        None => ("ENABLED", &settings.encryption),
    };
    write_encryption(description, shown, status, service);
}

/// Writes `SSEDescription`, unless the encryption is the default.
pub(crate) fn write_encryption(
    description: &mut JsonWriter,
    shown: &Encryption,
    status: &str,
    service: &ServiceInfo,
) {
    if let Encryption::Kms { key } = shown {
        description.member("SSEDescription").object(|encryption| {
            encryption.member("Status").text(status);
            encryption.member("SSEType").text("KMS");
            encryption.member("KMSMasterKeyArn").text(&service.kms_key_arn(key.as_deref()));
        });
    }
}

/// The service checks this word by itself, behind the constraints of its model.
fn table_class(word: &str) -> Result<TableClass, ApiError> {
    TableClass::named(word).ok_or_else(|| {
        ApiError::validation(
            "Invalid table-class parameter provided. Please try again with a valid table-class value: \
             [STANDARD, STANDARD_INFREQUENT_ACCESS].",
        )
    })
}

impl Choice for TableClass {
    const WORDS: &'static [(&'static str, Self)] =
        &[("STANDARD", Self::Standard), ("STANDARD_INFREQUENT_ACCESS", Self::InfrequentAccess)];
}

/// `SSESpecification`.
#[derive(Default)]
pub(crate) struct EncryptionMember {
    enabled: Option<bool>,
    kind: Option<String>,
    key: Option<String>,
}

impl Shape for EncryptionMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("SSESpecification")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Enabled" => member.set(&mut it.enabled),
            "SSEType" => member.set(&mut it.kind),
            "KMSMasterKeyId" => member.set(&mut it.key),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl Choice for SseType {
    const WORDS: &'static [(&'static str, Self)] = &[("AES256", Self::Aes256), ("KMS", Self::Kms)];
}

impl EncryptionMember {
    /// What the member at this path asks for, checked by the model's constraints.
    pub(crate) fn check(self, path: &str, violations: &mut Violations) -> EncryptionDraft {
        let Self { enabled, kind, key } = self;
        if let Some(key) = &key {
            violations.length(format!("{path}.kMSMasterKeyId"), key, 0, limits::KMS_KEY_CHARS);
        }
        let kind = violations.choice(format!("{path}.sSEType"), kind.as_deref());
        EncryptionDraft { enabled, kind, key }
    }
}

/// The error of an `SSESpecification` that contradicts itself.
pub(crate) fn fault(fault: EncryptionFault) -> ApiError {
    invalid(match fault {
        EncryptionFault::Aes256 => "SSEType AES256 is not supported",
        EncryptionFault::TypeOfNothing => "SSEType can not be specified if Enabled is false",
        EncryptionFault::KeyOfNothing => "KMSMasterKeyId can not be specified if Enabled is false",
        EncryptionFault::KeyWithoutType => "SSEType KMS is required if KMSMasterKeyId is specified",
    })
}
