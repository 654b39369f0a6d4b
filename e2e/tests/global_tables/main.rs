//! What the members of a global table do after a minute, or after ten. `make test` leaves it out: `.ci/accept global-tables` runs it.

mod regions;
