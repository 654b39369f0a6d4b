//! The parts of a policy that can never match in one cluster, or that do not limit what they seem to.

use std::collections::BTreeSet;

use super::actions::{Target, targets};
use super::{Holder, searches};
use crate::document::{self, Effect, Version};
use crate::pattern::{ANY_NAME, ArnPattern, NoContext};
use crate::statement::{Statement, is_of_dynamodb};
use crate::{DEFAULT_ACCOUNT, Key, Policy, is_account};

/// More than these would hide each other.
const MOST: usize = 10;
/// The actions of other services whose Allow counts here.
const ALLOWED_HERE: [&str; 4] = [
    "application-autoscaling:describescalabletargets",
    "application-autoscaling:putscalingpolicy",
    "application-autoscaling:registerscalabletarget",
    "tag:getresources",
];
/// Those of which only a Deny does.
const DENIED_HERE: [&str; 5] =
    ["s3:getobject", "s3:listbucket", "s3:putobject", "sts:assumerole", "sts:tagsession"];

struct Review<'a> {
    holder: Holder<'a>,
    region: &'a str,
    account: &'a str,
    /// The ARNs that the policy has a say about, first those of this account.
    shapes: Vec<(Target, String)>,
}

impl Policy {
    /// What its author should know, in the cluster of this region and account.
    pub fn warnings(&self, holder: Holder<'_>, region: &str, account: &str) -> Vec<String> {
        let review = Review { holder, region, account, shapes: shapes(holder, region, account) };
        let refused = self.admit(holder, None).err();
        let refused =
            refused.map(|why| format!("it counts as it is, but a new one would be refused: {why}"));
        let is_literal = self.0.document.version != Some(Version::WithVariables);
        let literal = (is_literal && self.text().contains("${"))
            .then(|| r#"its variables are plain text: add "Version": "2012-10-17""#.to_owned());
        let of_statements = self.reviewed().flat_map(|(given, read)| {
            let search = searches::unlimited(self, holder, (region, account), given, read);
            let found = review.statement(given, read).into_iter().chain(search);
            found.map(|text| format!("statement {} ({:?}): {text}", read.name, read.effect))
        });
        refused.into_iter().chain(literal).chain(of_statements).take(MOST).collect()
    }
}

fn shapes(holder: Holder<'_>, region: &str, account: &str) -> Vec<(Target, String)> {
    let accounts = [account].into_iter().chain(Some(DEFAULT_ACCOUNT).filter(|it| *it != account));
    let of_account = |account| {
        let whole =
            move |(target, end)| (target, format!("arn:aws:dynamodb:{region}:{account}:{end}"));
        ends(holder).into_iter().map(whole)
    };
    accounts.flat_map(of_account).collect()
}

fn ends(holder: Holder<'_>) -> Vec<(Target, String)> {
    let whole = |table: &str| (Target::Table, format!("table/{table}"));
    let part = |target, table: &str, kind| (target, format!("table/{table}/{kind}/{ANY_NAME}"));
    let any = &ANY_NAME.to_string();
    match holder {
        Holder::Table(table) => vec![whole(table), part(Target::Index, table, "index")],
        Holder::Stream(table) => vec![part(Target::Stream, table, "stream")],
        Holder::Identity { .. } => vec![
            whole(any),
            part(Target::Index, any, "index"),
            part(Target::Stream, any, "stream"),
            part(Target::Backup, any, "backup"),
            part(Target::Export, any, "export"),
            part(Target::Import, any, "import"),
            (Target::AllTables, "table/*".to_owned()),
        ],
    }
}

impl Review<'_> {
    fn statement(&self, given: &document::Statement, read: &Statement) -> Vec<String> {
        let mut found = Vec::from_iter(unknown_actions(given, read));
        found.extend(partly_read(read));
        if given.is_about_dynamodb() {
            let reached: Vec<_> = read.resources.entries.iter().map(|it| self.reach(it)).collect();
            found.extend(self.absent_resources(given, &reached));
            found.extend(idle_actions(given, read, &reached));
            found.extend(self.absent_principals(given, read));
            found.extend(self.idle_conditions(read));
        }
        found
    }

    /// The kinds of resources that a pattern can match.
    fn reach(&self, resource: &ArnPattern) -> BTreeSet<Target> {
        let is_identity = matches!(self.holder, Holder::Identity { .. });
        let nothing = (is_identity && resource.matches("*", &NoContext)).then_some(Target::Nothing);
        let matched = self.shapes.iter().filter(|(_, shape)| resource.can_match(shape));
        matched.map(|(target, _)| *target).chain(nothing).collect()
    }

    fn absent_resources(
        &self,
        given: &document::Statement,
        reached: &[BTreeSet<Target>],
    ) -> Option<String> {
        let part = |arn, at| str::splitn(arn, 6, ':').nth(at).unwrap_or_default();
        let (absent, present): (Vec<_>, Vec<_>) =
            given.resources().zip(reached).partition(|(_, targets)| targets.is_empty());
        // The policy for a global table names it once for each region.
        let ends: BTreeSet<&str> = present.iter().map(|(arn, _)| part(arn, 5)).collect();
        let is_only_for_us = given.action.is_some() && given.actions().all(looks_like_dynamodb);
        let is_meant = |arn: &&str| is_only_for_us || arn.split(':').any(looks_like_dynamodb);
        let mut absent = absent.iter().map(|(arn, _)| *arn).filter(is_meant);
        let arn = absent.find(|arn| !ends.contains(part(arn, 5)))?;
        let example = self.shapes.first()?.1.replace(ANY_NAME, "NAME");
        Some(format!("{arn:?} can never match: here an ARN is like {example}"))
    }

    fn absent_principals(&self, given: &document::Statement, read: &Statement) -> Option<String> {
        let conditions = given.condition.iter().flat_map(|all| all.0.values()).flat_map(|it| &it.0);
        let compared = conditions
            .filter(|(key, _)| Key::named(key) == Ok(Key::PrincipalArn))
            .flat_map(|(_, values)| values.0.iter().map(ToString::to_string));
        let is_absent = |arn: &String| match arn.splitn(6, ':').collect::<Vec<_>>()[..] {
            [_, _, service, _, account, name] => {
                (is_account(account) && ![self.account, DEFAULT_ACCOUNT].contains(&account))
                    || (service == "iam" && name.matches('/').count() > 1 && !name.contains("${"))
            }
            _ => false,
        };
        let named = read.principals.iter().flat_map(|it| it.entries.iter().cloned());
        let (arn, account) = (named.chain(compared).find(is_absent)?, self.account);
        Some(format!(
            "{arn:?} can never match: here a caller is arn:aws:iam::{account}:user/NAME or role/NAME"
        ))
    }

    fn idle_conditions(&self, read: &Statement) -> Option<String> {
        let Self { region, account, holder, .. } = *self;
        let fixed = [
            (Key::RequestedRegion, "aws:RequestedRegion", [region, region]),
            (Key::PrincipalAccount, "aws:PrincipalAccount", [account, DEFAULT_ACCOUNT]),
            (Key::ResourceAccount, "aws:ResourceAccount", [account, DEFAULT_ACCOUNT]),
        ];
        for (key, name, values @ [value, _]) in &fixed {
            if read.conditions.iter().any(|condition| condition.needs_other(key, values)) {
                return Some(format!("its condition can never hold: here {name} is {value}"));
            }
        }
        let Holder::Identity { issuer } = holder else { return None };
        let own = issuer.map(Key::subject_of);
        read.keys().filter(|key| Some(*key) != own.as_ref()).find_map(|key| {
            let Key::Subject(provider) = key else { return None };
            Some(format!("no caller has a subject of {provider}: that is not the role's issuer"))
        })
    }
}

/// Also with a typing error. No other service of AWS begins so.
fn looks_like_dynamodb(name: &str) -> bool {
    let name = name.trim_start().to_lowercase();
    name.starts_with("dy") || name.starts_with("ddb")
}

fn unknown_actions(given: &document::Statement, read: &Statement) -> Option<String> {
    let is_only_for_us =
        given.resource.is_some() && given.resources().all(|arn| arn.contains(":dynamodb:"));
    let unknown = given.actions().zip(&read.actions.entries).filter(|(text, action)| {
        (is_only_for_us || looks_like_dynamodb(text)) && targets(action).next().is_none()
    });
    listed(unknown.map(|(text, _)| text)).map(|all| format!("DynamoDB has no action {all}"))
}

fn idle_actions(
    given: &document::Statement,
    read: &Statement,
    reached: &[BTreeSet<Target>],
) -> Option<String> {
    let reached: BTreeSet<&Target> = reached.iter().flatten().collect();
    if reached.is_empty() || read.actions.is_negated || read.resources.is_negated {
        return None;
    }
    let idle = given.actions().zip(&read.actions.entries).filter(|(text, action)| {
        let mut targets = targets(action).peekable();
        is_of_dynamodb(text) && targets.peek().is_some() && !targets.any(|it| reached.contains(&it))
    });
    listed(idle.map(|(text, _)| text)).map(|all| format!("{all} cannot apply to its resources"))
}

fn partly_read(read: &Statement) -> Option<String> {
    let problem = read.unread.as_ref()?;
    let covers = |actions: &[&str]| actions.iter().any(|action| read.has_action(action));
    match read.effect {
        Effect::Allow => covers(&ALLOWED_HERE).then(|| format!("it allows nothing: {problem}")),
        Effect::Deny => (covers(&ALLOWED_HERE) || covers(&DENIED_HERE))
            .then(|| format!("it denies as if that part matched: {problem}")),
    }
}

fn listed<'a>(texts: impl Iterator<Item = &'a str>) -> Option<String> {
    let quoted: Vec<String> = texts.take(MOST).map(|text| format!("{text:?}")).collect();
    (!quoted.is_empty()).then(|| quoted.join(", "))
}
