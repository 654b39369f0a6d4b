//! What the members of a global table do after a minute, or after ten. `make check` leaves it out: `.ci/accept global-tables` runs it.

mod regions;
