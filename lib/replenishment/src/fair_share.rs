//! Shares a short warehouse's stock, so that all sites run out at about the same time.

/// A site's need.
pub(crate) struct Claim {
    pub packs: i64,
    /// Its stock and incoming goods. Negative if it owes units.
    pub position: i64,
    /// The stock that it aims at.
    pub level: i64,
}

const SCALE: i128 = 1 << 40;

/// The packs for each claim. Each pack goes to the site with the lowest share of its level, and a tie to the first.
/// A bisection finds the share at which the packs end, so the cost does not grow with their number.
pub(crate) fn share(claims: &[Claim], packs: i64, pack_units: i64) -> Vec<i64> {
    let up_to = |claim: &Claim, fill: i128| {
        let room = fill * i128::from(claim.level.max(1)) - i128::from(claim.position) * SCALE;
        (room.div_euclid(i128::from(pack_units) * SCALE) + 1).clamp(0, claim.packs.into()) as i64
    };
    let (mut enough, mut too_much) = (-SCALE << 23, SCALE << 23);
    while too_much - enough > 1 {
        let fill = enough.midpoint(too_much);
        if claims.iter().map(|claim| up_to(claim, fill)).sum::<i64>() <= packs {
            enough = fill;
        } else {
            too_much = fill;
        }
    }
    let mut shares = vec![0; claims.len()];
    let mut left = packs;
    for fill in [enough, too_much] {
        for (share, claim) in shares.iter_mut().zip(claims) {
            let more = (up_to(claim, fill) - *share).min(left);
            *share += more;
            left -= more;
        }
    }
    shares
}
