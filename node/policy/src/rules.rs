//! How policies decide together ("Policy evaluation logic", IAM user guide), within one account.

use std::sync::Arc;

use crate::document::Effect;
use crate::principal::Named;
use crate::statement::{Resource, Statement};
use crate::{Context, Policy, Principal, in_default_account};

/// All policies that have a say.
#[derive(Clone, Copy, Debug)]
pub struct Policies<'a> {
    /// What the caller may do.
    pub identity: Identity<'a>,
    /// What a session asked to be limited to.
    pub session: Option<&'a Policy>,
    /// That of the table or the stream.
    pub resource: Option<&'a Policy>,
}

/// What a caller may do, unless a policy denies it.
#[derive(Clone, Copy, Debug)]
pub enum Identity<'a> {
    /// It has no policy, and may do everything.
    Unrestricted,
    /// What this allows.
    Policy(&'a Policy),
}

/// Which of the [`Policies`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// That of the caller.
    Identity,
    /// That of its session.
    Session,
    /// That of the resource.
    Resource,
}

impl Source {
    /// As the audit log has it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Identity => "identity",
            Self::Session => "session",
            Self::Resource => "resource",
        }
    }
}

/// Whether a request is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// It is.
    Allow,
    /// A statement denies it.
    ExplicitDeny,
    /// No statement allows it.
    ImplicitDeny,
}

/// What has decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cause<'a> {
    /// The policy that allows, denies, or fails to allow.
    pub source: Source,
    /// The `Sid` of its statement, or the number of that; `None` if no statement applied.
    pub statement: Option<&'a str>,
}

/// An answer and its cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict<'a> {
    /// The answer.
    pub answer: Answer,
    /// Its cause.
    pub cause: Cause<'a>,
}

/// The statements that can apply to one caller, one action and one resource.
#[derive(Debug)]
pub struct Rules {
    resource: Resource,
    denies: Vec<Rule>,
    /// Allow whatever the session's policy says.
    direct: Vec<Rule>,
    /// `None`: no policy limits the session.
    session: Option<Vec<Rule>>,
    /// Allow within the limits of the session. `None`: everything.
    allows: Option<Vec<Rule>>,
}

#[derive(Debug)]
struct Rule {
    source: Source,
    statement: Arc<Statement>,
    is_unconditional: bool,
}

impl Rules {
    /// `resource` is an ARN, or `*` for an action that has none.
    pub fn new(
        principal: &Principal,
        policies: Policies<'_>,
        action: &str,
        resource: String,
    ) -> Self {
        let identity = match policies.identity {
            Identity::Unrestricted => None,
            Identity::Policy(policy) => Some(policy),
        };
        let mut rules = Self {
            resource: Resource {
                alias: in_default_account(&resource, &principal.account),
                arn: resource,
            },
            denies: Vec::new(),
            direct: Vec::new(),
            session: policies.session.map(|_| Vec::new()),
            allows: identity.map(|_| Vec::new()),
        };
        let action = action.to_lowercase();
        let all = [
            (Source::Identity, identity),
            (Source::Session, policies.session),
            (Source::Resource, policies.resource),
        ];
        for (source, policy) in all {
            for statement in policy.iter().flat_map(|policy| &policy.0.statements) {
                if statement.may_apply(&action, &rules.resource)
                    && let Some(named) = statement.names(principal)
                {
                    rules.add(source, statement, named);
                }
            }
        }
        rules
    }

    fn add(&mut self, source: Source, statement: &Arc<Statement>, named: Named) {
        let list = match (statement.effect, source, named) {
            (Effect::Deny, _, _) => Some(&mut self.denies),
            (Effect::Allow, Source::Session, _) => self.session.as_mut(),
            (Effect::Allow, _, Named::Directly) => Some(&mut self.direct),
            (Effect::Allow, _, Named::ByRole) => self.allows.as_mut(),
            // The account leaves it to the policies of its callers.
            (Effect::Allow, _, Named::ByAccount) => None,
        };
        if let Some(list) = list {
            let is_unconditional = statement.is_unconditional();
            list.push(Rule { source, statement: Arc::clone(statement), is_unconditional });
        }
    }

    /// The resource that they are for.
    pub fn resource(&self) -> &str {
        &self.resource.arn
    }

    /// The statements that would allow a request, if their conditions and variables matched it.
    pub fn candidates(&self) -> impl Iterator<Item = Cause<'_>> {
        let all = self.allows.iter().flatten().chain(&self.direct);
        all.map(|rule| Cause { source: rule.source, statement: Some(&rule.statement.name) })
    }

    /// Decides one request.
    pub fn decide(&self, context: &dyn Context) -> Verdict<'_> {
        let by = |answer, source| Verdict { answer, cause: Cause { source, statement: None } };
        if let Some(cause) = self.first(&self.denies, context) {
            return Verdict { answer: Answer::ExplicitDeny, cause };
        }
        if let Some(cause) = self.first(&self.direct, context) {
            return Verdict { answer: Answer::Allow, cause };
        }
        if self.session.as_ref().is_some_and(|session| self.first(session, context).is_none()) {
            return by(Answer::ImplicitDeny, Source::Session);
        }
        match self.allows.as_ref().map(|allows| self.first(allows, context)) {
            None => by(Answer::Allow, Source::Identity),
            Some(Some(cause)) => Verdict { answer: Answer::Allow, cause },
            Some(None) => by(Answer::ImplicitDeny, Source::Identity),
        }
    }

    /// Whether a request could be allowed, if it met all conditions of the statements that allow, and none of those that deny.
    pub fn may_allow(&self, context: &dyn Context) -> bool {
        let reach = |rules: &Vec<Rule>| {
            rules.iter().any(|rule| rule.statement.reaches(&self.resource, context))
        };
        let is_allowed = self.session.iter().chain(&self.allows).all(reach);
        self.denies.iter().all(|rule| !rule.is_unconditional) && (is_allowed || reach(&self.direct))
    }

    fn first<'a>(&self, rules: &'a [Rule], context: &dyn Context) -> Option<Cause<'a>> {
        let applies =
            |rule: &&Rule| rule.is_unconditional || rule.statement.applies(&self.resource, context);
        let Rule { source, statement, .. } = rules.iter().find(applies)?;
        Some(Cause { source: *source, statement: Some(&statement.name) })
    }
}
