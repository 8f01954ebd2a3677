//! Checks how nodes encode the fields of their responses.
//!
//! Encodings that a stricter client would reject are accepted with a warning. An omitted field is
//! treated as empty. If no response ever contains the field, it is reported as missing at the end
//! of the run. Under Maelstrom's rules, so is an operation whose responses it would all reject.

use std::collections::BTreeMap;

use protocol::{FieldEncoding, Reply};
use smol_str::SmolStr;
use workloads::Workload;
use workloads::event::{Problem, Symptom};

use super::responses::Response;
use crate::context::Context;
use crate::recorder::ProblemDetails;

/// The first response with each kind of flaw. It becomes `None` once any response is without.
#[derive(Default)]
pub(super) struct FieldFlaws {
    /// The fields that are omitted, by the names of the operation and the field.
    omitted: BTreeMap<(SmolStr, SmolStr), Option<Flaw>>,
    /// The responses that Maelstrom rejects, by the name of the operation.
    rejected: BTreeMap<SmolStr, Option<Flaw>>,
}

/// A deferred problem report about a field of a response.
#[derive(Clone)]
struct Flaw {
    node: usize,
    symptom: Symptom,
    details: ProblemDetails,
}

impl Flaw {
    fn new(response: &Response<'_>, symptom: Symptom) -> Self {
        Self {
            node: response.from,
            symptom,
            details: response.details(),
        }
    }

    fn report(self, cx: &mut Context<'_>, problem: Problem) {
        cx.report_problem(self.node, problem, self.symptom, self.details);
    }
}

/// Keeps the first `flaw` of `key` for as long as every response has one.
fn track<K: Ord>(flaws: &mut BTreeMap<K, Option<Flaw>>, key: K, flaw: Option<Flaw>) {
    if flaw.is_some() {
        flaws.entry(key).or_insert(flaw);
    } else {
        flaws.insert(key, None);
    }
}

impl FieldFlaws {
    /// Records how the fields of a response were encoded, and warns about nonstandard encodings.
    pub(super) fn check(
        &mut self,
        cx: &mut Context<'_>,
        workload: &Workload,
        response: &Response<'_>,
        reply: Reply,
    ) {
        let function = &response.pending.op.f;
        let is_from_node = workload.is_from_maelstrom() && !cx.plan.layout.has_network;
        let is_judged = is_from_node && cx.plan.options.lenient && reply.error_code().is_none();

        let mut rejection = None;
        if is_from_node && let Some(field) = workload.find_extra_field(&reply.body) {
            let symptom = Symptom::ExtraField {
                exchange: response.exchange(),
                field: field.to_owned(),
            };
            let flaw = rejection.insert(Flaw::new(response, symptom));
            flaw.clone().report(cx, Problem::ExtraField);
        }

        for (field, encoding) in reply.into_encodings() {
            let problem = match encoding {
                FieldEncoding::Canonical => None,
                FieldEncoding::Null => Some(Problem::NullForList),
                FieldEncoding::Float => Some(Problem::DecimalNumber),
                FieldEncoding::Omitted => Some(Problem::OmittedField),
            };
            let mut omission = None;
            if let Some(problem) = problem {
                let symptom = Symptom::FieldEncoding {
                    exchange: response.exchange(),
                    field: field.to_string(),
                };
                let flaw = Flaw::new(response, symptom);
                omission = (problem == Problem::OmittedField).then(|| flaw.clone());
                flaw.report(cx, problem);
            }
            rejection = omission.clone().or(rejection);
            track(&mut self.omitted, (function.clone(), field), omission);
        }

        if is_judged {
            track(&mut self.rejected, function.clone(), rejection);
        }
    }

    /// Reports the flaws that every response had.
    pub(super) fn report(self, cx: &mut Context<'_>) {
        for flaw in self.rejected.into_values().flatten() {
            flaw.report(cx, Problem::RejectedReply);
        }
        for flaw in self.omitted.into_values().flatten() {
            flaw.report(cx, Problem::MalformedReply);
        }
    }
}
