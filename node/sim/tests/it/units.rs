//! The units of a table, at a bank and three tills.

#[test]
fn tables_get_their_units_and_no_more() {
    for seed in 0..300 {
        assert_eq!(
            stator_sim::units::run(seed).map_err(|it| it.to_string()),
            Ok(()),
            "seed {seed}"
        );
    }
}
