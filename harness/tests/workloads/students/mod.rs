//! Tests student-style programs written only from the task descriptions. Correct programs must
//! pass, and each common bug must be reported as the expected anomaly.

mod buggy;
mod case;
mod correct;
mod report_length;
mod run;
mod source;
