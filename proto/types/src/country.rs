//! Countries: one table of their codes and usual names, so that "UK" and GB are the same country.
//!
//! Codes are those of ISO 3166-1, plus XK for Kosovo. Each country has the coordinates of its largest city or its capital, from the tz database. The
//! coordinates are good enough to rank nodes by distance, but not to rule a node out.

use crate::reject::{Reason, Reject};

/// Two letters, three letters, the town's latitude and longitude in hundredths of a degree, and names as [`folded`] writes them.
type Row = (&'static str, &'static str, i32, i32, &'static str);

#[rustfmt::skip]
const COUNTRIES: [Row; 250] = [
    ("AD", "AND", 4250, 152, "andorra"),
    ("AE", "ARE", 2530, 5530, "unitedarabemirates uae emirates"),
    ("AF", "AFG", 3452, 6920, "afghanistan"),
    ("AG", "ATG", 1705, -6180, "antiguaandbarbuda"),
    ("AI", "AIA", 1820, -6307, "anguilla"),
    ("AL", "ALB", 4133, 1983, "albania"),
    ("AM", "ARM", 4018, 4450, "armenia"),
    ("AO", "AGO", -880, 1323, "angola"),
    ("AQ", "ATA", -7783, 16660, "antarctica"),
    ("AR", "ARG", -3460, -5845, "argentina"),
    ("AS", "ASM", -1427, -17070, "americansamoa"),
    ("AT", "AUT", 4822, 1633, "austria osterreich oesterreich autriche oostenrijk"),
    ("AU", "AUS", -3387, 15121, "australia australien australie"),
    ("AW", "ABW", 1250, -6997, "aruba"),
    ("AX", "ALA", 6010, 1995, "alandislands"),
    ("AZ", "AZE", 4038, 4985, "azerbaijan"),
    ("BA", "BIH", 4387, 1842, "bosniaandherzegovina bosnia bosniaherzegovina bosnien"),
    ("BB", "BRB", 1310, -5962, "barbados"),
    ("BD", "BGD", 2372, 9042, "bangladesh"),
    ("BE", "BEL", 5083, 433, "belgium belgien belgique belgie belgio belgica"),
    ("BF", "BFA", 1237, -152, "burkinafaso"),
    ("BG", "BGR", 4268, 2332, "bulgaria bulgarien bulgarie"),
    ("BH", "BHR", 2638, 5058, "bahrain"),
    ("BI", "BDI", -338, 2937, "burundi"),
    ("BJ", "BEN", 648, 262, "benin"),
    ("BL", "BLM", 1788, -6285, "saintbarthelemy stbarthelemy"),
    ("BM", "BMU", 3228, -6477, "bermuda"),
    ("BN", "BRN", 493, 11492, "bruneidarussalam brunei"),
    ("BO", "BOL", -1650, -6815, "bolivia"),
    ("BQ", "BES", 1215, -6828, "bonaire"),
    ("BR", "BRA", -2355, -4663, "brazil brasilien bresil brasil"),
    ("BS", "BHS", 2508, -7735, "bahamas"),
    ("BT", "BTN", 2747, 8965, "bhutan"),
    ("BV", "BVT", -5442, 336, "bouvetisland"),
    ("BW", "BWA", -2465, 2592, "botswana"),
    ("BY", "BLR", 5390, 2757, "belarus weissrussland"),
    ("BZ", "BLZ", 1750, -8820, "belize"),
    ("CA", "CAN", 4365, -7938, "canada kanada"),
    ("CC", "CCK", -1217, 9692, "cocoskeelingislands"),
    ("CD", "COD", -430, 1530, "drcongo democraticrepublicofthecongo"),
    ("CF", "CAF", 437, 1858, "centralafricanrepublic"),
    ("CG", "COG", -427, 1528, "republicofthecongo"),
    ("CH", "CHE", 4738, 853, "switzerland schweiz suisse svizzera suiza zwitserland"),
    ("CI", "CIV", 532, -403, "cotedivoire ivorycoast"),
    ("CK", "COK", -2123, -15977, "cookislands"),
    ("CL", "CHL", -3345, -7067, "chile"),
    ("CM", "CMR", 405, 970, "cameroon"),
    ("CN", "CHN", 3123, 12147, "china prc peoplesrepublicofchina chine"),
    ("CO", "COL", 460, -7408, "colombia"),
    ("CR", "CRI", 993, -8408, "costarica"),
    ("CU", "CUB", 2313, -8237, "cuba"),
    ("CV", "CPV", 1492, -2352, "caboverde capeverde"),
    ("CW", "CUW", 1218, -6900, "curacao"),
    ("CX", "CXR", -1042, 10572, "christmasisland"),
    ("CY", "CYP", 3517, 3337, "cyprus zypern chypre chipre cipro"),
    ("CZ", "CZE", 5008, 1443, "czechia czechrepublic tschechien tschechischerepublik tchequie cesko ceskarepublika \
      republicacheca repubblicaceca tsjechie"),
    ("DE", "DEU", 5250, 1337, "germany deutschland allemagne alemania germania duitsland tyskland niemcy brd"),
    ("DJ", "DJI", 1160, 4315, "djibouti"),
    ("DK", "DNK", 5567, 1258, "denmark danemark danmark dinamarca danimarca denemarken"),
    ("DM", "DMA", 1530, -6140, "dominica"),
    ("DO", "DOM", 1847, -6990, "dominicanrepublic"),
    ("DZ", "DZA", 3678, 305, "algeria"),
    ("EC", "ECU", -217, -7983, "ecuador"),
    ("EE", "EST", 5942, 2475, "estonia estland estonie eesti"),
    ("EG", "EGY", 3005, 3125, "egypt agypten aegypten egypte egipto egitto"),
    ("EH", "ESH", 2715, -1320, "westernsahara"),
    ("ER", "ERI", 1533, 3888, "eritrea"),
    ("ES", "ESP", 4040, -370, "spain spanien espagne espana spagna spanje"),
    ("ET", "ETH", 903, 3870, "ethiopia"),
    ("FI", "FIN", 6017, 2497, "finland finnland finlande suomi finlandia"),
    ("FJ", "FJI", -1813, 17842, "fiji"),
    ("FK", "FLK", -5170, -5785, "falklandislandsmalvinas falklandislands"),
    ("FM", "FSM", 697, 15822, "micronesia"),
    ("FO", "FRO", 6202, -677, "faroeislands"),
    ("FR", "FRA", 4887, 233, "france frankreich francia frankrijk"),
    ("GA", "GAB", 38, 945, "gabon"),
    ("GB", "GBR", 5151, -13, "unitedkingdom uk greatbritain britain england scotland wales northernireland \
      grossbritannien vereinigteskonigreich royaumeuni grandebretagne reinounido granbretana regnounito \
      granbretagna verenigdkoninkrijk grootbrittannie"),
    ("GD", "GRD", 1205, -6175, "grenada"),
    ("GE", "GEO", 4172, 4482, "georgia georgien"),
    ("GF", "GUF", 493, -5233, "frenchguiana"),
    ("GG", "GGY", 4945, -254, "guernsey"),
    ("GH", "GHA", 555, -22, "ghana"),
    ("GI", "GIB", 3613, -535, "gibraltar"),
    ("GL", "GRL", 6418, -5173, "greenland"),
    ("GM", "GMB", 1347, -1665, "gambia"),
    ("GN", "GIN", 952, -1372, "guinea"),
    ("GP", "GLP", 1623, -6153, "guadeloupe"),
    ("GQ", "GNQ", 375, 878, "equatorialguinea"),
    ("GR", "GRC", 3797, 2372, "greece hellas griechenland grece grecia griekenland"),
    ("GS", "SGS", -5427, -3653, "southgeorgiaandthesouthsandwichislands"),
    ("GT", "GTM", 1463, -9052, "guatemala"),
    ("GU", "GUM", 1347, 14475, "guam"),
    ("GW", "GNB", 1185, -1558, "guineabissau"),
    ("GY", "GUY", 680, -5817, "guyana"),
    ("HK", "HKG", 2228, 11415, "hongkong hongkongsar"),
    ("HM", "HMD", -5310, 7351, "heardislandandmcdonaldislands"),
    ("HN", "HND", 1410, -8722, "honduras"),
    ("HR", "HRV", 4580, 1597, "croatia kroatien croatie hrvatska croacia croazia"),
    ("HT", "HTI", 1853, -7233, "haiti"),
    ("HU", "HUN", 4750, 1908, "hungary ungarn hongrie magyarorszag hungria ungheria"),
    ("ID", "IDN", -617, 10680, "indonesia indonesien"),
    ("IE", "IRL", 5333, -625, "ireland republicofireland eire irland irlande irlanda ierland"),
    ("IL", "ISR", 3178, 3522, "israel israele"),
    ("IM", "IMN", 5415, -447, "isleofman"),
    ("IN", "IND", 2253, 8837, "india indien inde"),
    ("IO", "IOT", -733, 7242, "britishindianoceanterritory"),
    ("IQ", "IRQ", 3335, 4442, "iraq"),
    ("IR", "IRN", 3567, 5143, "iran"),
    ("IS", "ISL", 6415, -2185, "iceland island islande islandia islanda"),
    ("IT", "ITA", 4190, 1248, "italy italien italie italia"),
    ("JE", "JEY", 4918, -211, "jersey"),
    ("JM", "JAM", 1797, -7679, "jamaica"),
    ("JO", "JOR", 3195, 3593, "jordan"),
    ("JP", "JPN", 3565, 13974, "japan japon giappone"),
    ("KE", "KEN", -128, 3682, "kenya"),
    ("KG", "KGZ", 4290, 7460, "kyrgyzstan"),
    ("KH", "KHM", 1155, 10492, "cambodia"),
    ("KI", "KIR", 142, 17300, "kiribati"),
    ("KM", "COM", -1168, 4327, "comoros"),
    ("KN", "KNA", 1730, -6272, "saintkittsandnevis stkittsandnevis"),
    ("KP", "PRK", 3902, 12575, "northkorea nordkorea"),
    ("KR", "KOR", 3755, 12697, "southkorea korea republicofkorea sudkorea coreedusud coreadelsur"),
    ("KW", "KWT", 2933, 4798, "kuwait"),
    ("KY", "CYM", 1930, -8138, "caymanislands"),
    ("KZ", "KAZ", 4325, 7692, "kazakhstan"),
    ("LA", "LAO", 1797, 10260, "laos laopeoplesdemocraticrepublic"),
    ("LB", "LBN", 3388, 3550, "lebanon"),
    ("LC", "LCA", 1402, -6100, "saintlucia stlucia"),
    ("LI", "LIE", 4715, 952, "liechtenstein"),
    ("LK", "LKA", 693, 7985, "srilanka"),
    ("LR", "LBR", 630, -1078, "liberia"),
    ("LS", "LSO", -2947, 2750, "lesotho"),
    ("LT", "LTU", 5468, 2532, "lithuania litauen lituanie lietuva"),
    ("LU", "LUX", 4960, 615, "luxembourg luxemburg"),
    ("LV", "LVA", 5695, 2410, "latvia lettland lettonie latvija"),
    ("LY", "LBY", 3290, 1318, "libya"),
    ("MA", "MAR", 3365, -758, "morocco marokko maroc marruecos marocco"),
    ("MC", "MCO", 4370, 738, "monaco"),
    ("MD", "MDA", 4700, 2883, "moldova moldau"),
    ("ME", "MNE", 4243, 1927, "montenegro"),
    ("MF", "MAF", 1807, -6308, "saintmartinfrenchpart stmartin"),
    ("MG", "MDG", -1892, 4752, "madagascar"),
    ("MH", "MHL", 715, 17120, "marshallislands"),
    ("MK", "MKD", 4198, 2143, "northmacedonia macedonia"),
    ("ML", "MLI", 1265, -800, "mali"),
    ("MM", "MMR", 1678, 9617, "myanmar burma"),
    ("MN", "MNG", 4792, 10688, "mongolia"),
    ("MO", "MAC", 2220, 11354, "macao macau"),
    ("MP", "MNP", 1520, 14575, "northernmarianaislands"),
    ("MQ", "MTQ", 1460, -6108, "martinique"),
    ("MR", "MRT", 1810, -1595, "mauritania"),
    ("MS", "MSR", 1672, -6222, "montserrat"),
    ("MT", "MLT", 3590, 1452, "malta"),
    ("MU", "MUS", -2017, 5750, "mauritius"),
    ("MV", "MDV", 417, 7350, "maldives"),
    ("MW", "MWI", -1578, 3500, "malawi"),
    ("MX", "MEX", 1943, -9913, "mexico mexiko mexique"),
    ("MY", "MYS", 317, 10170, "malaysia"),
    ("MZ", "MOZ", -2597, 3258, "mozambique"),
    ("NA", "NAM", -2257, 1710, "namibia"),
    ("NC", "NCL", -2227, 16645, "newcaledonia"),
    ("NE", "NER", 1352, 212, "niger"),
    ("NF", "NFK", -2905, 16797, "norfolkisland"),
    ("NG", "NGA", 645, 340, "nigeria"),
    ("NI", "NIC", 1215, -8628, "nicaragua"),
    ("NL", "NLD", 5237, 490, "netherlands holland niederlande paysbas paisesbajos paesibassi nederland thenetherlands"),
    ("NO", "NOR", 5992, 1075, "norway norwegen norvege norge noruega norvegia noorwegen"),
    ("NP", "NPL", 2772, 8532, "nepal"),
    ("NR", "NRU", -52, 16692, "nauru"),
    ("NU", "NIU", -1902, -16992, "niue"),
    ("NZ", "NZL", -3687, 17477, "newzealand neuseeland nouvellezelande"),
    ("OM", "OMN", 2360, 5858, "oman"),
    ("PA", "PAN", 897, -7953, "panama"),
    ("PE", "PER", -1205, -7705, "peru"),
    ("PF", "PYF", -1753, -14957, "frenchpolynesia"),
    ("PG", "PNG", -950, 14717, "papuanewguinea"),
    ("PH", "PHL", 1459, 12097, "philippines philippinen"),
    ("PK", "PAK", 2487, 6705, "pakistan"),
    ("PL", "POL", 5225, 2100, "poland polen pologne polska polonia"),
    ("PM", "SPM", 4705, -5633, "saintpierreandmiquelon stpierreandmiquelon"),
    ("PN", "PCN", -2507, -13008, "pitcairn"),
    ("PR", "PRI", 1847, -6611, "puertorico"),
    ("PS", "PSE", 3190, 3520, "palestine"),
    ("PT", "PRT", 3872, -915, "portugal portogallo"),
    ("PW", "PLW", 733, 13448, "palau"),
    ("PY", "PRY", -2527, -5767, "paraguay"),
    ("QA", "QAT", 2528, 5153, "qatar"),
    ("RE", "REU", -2087, 5547, "reunion"),
    ("RO", "ROU", 4443, 2610, "romania rumanien rumaenien roumanie"),
    ("RS", "SRB", 4483, 2050, "serbia serbien serbie srbija"),
    ("RU", "RUS", 5575, 3762, "russianfederation russia russland russie rusia"),
    ("RW", "RWA", -195, 3007, "rwanda"),
    ("SA", "SAU", 2463, 4672, "saudiarabia ksa saudiarabien arabiesaoudite arabiasaudita"),
    ("SB", "SLB", -953, 16020, "solomonislands"),
    ("SC", "SYC", -467, 5547, "seychelles"),
    ("SD", "SDN", 1560, 3253, "sudan"),
    ("SE", "SWE", 5933, 1805, "sweden schweden suede sverige suecia svezia zweden"),
    ("SG", "SGP", 128, 10385, "singapore singapur singapour"),
    ("SH", "SHN", -1592, -570, "sainthelena sthelena"),
    ("SI", "SVN", 4605, 1452, "slovenia slowenien slovenie slovenija eslovenia"),
    ("SJ", "SJM", 7800, 1600, "svalbardandjanmayen"),
    ("SK", "SVK", 4815, 1712, "slovakia slowakei slovaquie slovensko eslovaquia slovacchia"),
    ("SL", "SLE", 850, -1325, "sierraleone"),
    ("SM", "SMR", 4392, 1247, "sanmarino"),
    ("SN", "SEN", 1467, -1743, "senegal"),
    ("SO", "SOM", 207, 4537, "somalia"),
    ("SR", "SUR", 583, -5517, "suriname"),
    ("SS", "SSD", 485, 3162, "southsudan"),
    ("ST", "STP", 33, 673, "saotomeandprincipe"),
    ("SV", "SLV", 1370, -8920, "elsalvador"),
    ("SX", "SXM", 1805, -6305, "sintmaartendutchpart sintmaarten"),
    ("SY", "SYR", 3350, 3630, "syria syrianarabrepublic"),
    ("SZ", "SWZ", -2630, 3110, "eswatini swaziland"),
    ("TC", "TCA", 2147, -7113, "turksandcaicosislands"),
    ("TD", "TCD", 1212, 1505, "chad"),
    ("TF", "ATF", -4935, 7022, "frenchsouthernterritories"),
    ("TG", "TGO", 613, 122, "togo"),
    ("TH", "THA", 1375, 10052, "thailand thailande"),
    ("TJ", "TJK", 3858, 6880, "tajikistan"),
    ("TK", "TKL", -937, -17123, "tokelau"),
    ("TL", "TLS", -855, 12558, "timorleste easttimor"),
    ("TM", "TKM", 3795, 5838, "turkmenistan"),
    ("TN", "TUN", 3680, 1018, "tunisia tunesien tunisie"),
    ("TO", "TON", -2113, -17520, "tonga"),
    ("TR", "TUR", 4102, 2897, "turkiye turkey turkei tuerkei turquie turquia turchia"),
    ("TT", "TTO", 1065, -6152, "trinidadandtobago"),
    ("TV", "TUV", -852, 17922, "tuvalu"),
    ("TW", "TWN", 2505, 12150, "taiwan"),
    ("TZ", "TZA", -680, 3928, "tanzania"),
    ("UA", "UKR", 5043, 3052, "ukraine ukraina ucrania ucraina"),
    ("UG", "UGA", 32, 3242, "uganda"),
    ("UM", "UMI", 2822, -17737, "unitedstatesminoroutlyingislands"),
    ("US", "USA", 4071, -7401, "unitedstates usa unitedstatesofamerica america vereinigtestaaten \
      vereinigtestaatenvonamerika etatsunis estadosunidos statiuniti verenigdestaten"),
    ("UY", "URY", -3491, -5621, "uruguay"),
    ("UZ", "UZB", 4133, 6930, "uzbekistan"),
    ("VA", "VAT", 4190, 1245, "holyseevaticancitystate vatican vaticancity holysee"),
    ("VC", "VCT", 1315, -6123, "saintvincentandthegrenadines stvincent stvincentandthegrenadines"),
    ("VE", "VEN", 1050, -6693, "venezuela"),
    ("VG", "VGB", 1845, -6462, "britishvirginislands"),
    ("VI", "VIR", 1835, -6493, "usvirginislands unitedstatesvirginislands"),
    ("VN", "VNM", 1075, 10667, "vietnam"),
    ("VU", "VUT", -1767, 16842, "vanuatu"),
    ("WF", "WLF", -1330, -17617, "wallisandfutuna"),
    ("WS", "WSM", -1383, -17173, "samoa"),
    ("XK", "XKX", 4267, 2117, "kosovo"),
    ("YE", "YEM", 1275, 4520, "yemen"),
    ("YT", "MYT", -1278, 4523, "mayotte"),
    ("ZA", "ZAF", -2625, 2800, "southafrica rsa sudafrika afriquedusud"),
    ("ZM", "ZMB", -1542, 2828, "zambia"),
    ("ZW", "ZWE", -1783, 3105, "zimbabwe"),
];

/// A country.
#[derive(Clone, Copy, Debug)]
pub struct Country(&'static Row);

impl PartialEq for Country {
    fn eq(&self, other: &Self) -> bool {
        self.code() == other.code()
    }
}

impl Eq for Country {}

impl Country {
    /// Reads a code of two or three letters in either case, or a usual name in English or a neighbouring language.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`].
    pub fn entered(text: &str) -> Result<Self, Reject> {
        let text = text.trim();
        let name = folded(text);
        let code = text.replace('.', "");
        let by_code = |row: &&Row| code.eq_ignore_ascii_case(row.0) || code.eq_ignore_ascii_case(row.1);
        let by_name = |row: &&Row| !name.is_empty() && row.4.split(' ').any(|known| known == name);
        // Greece has letters of its own in the tax law of the European Union.
        let of_taxes = |row: &&Row| text.eq_ignore_ascii_case("EL") && row.0 == "GR";
        let found = COUNTRIES.iter().find(by_code).or_else(|| COUNTRIES.iter().find(by_name));
        found.or_else(|| COUNTRIES.iter().find(of_taxes)).map(Self).ok_or_else(|| {
            let shown: String = text.chars().take(40).collect();
            let message = format!("{shown:?} is no country: write its code of ISO 3166-1, like GB");
            Reject::new(Reason::InvalidValue, message).field("country_code")
        })
    }

    /// The code of two letters.
    #[must_use]
    pub fn code(self) -> &'static str {
        self.0.0
    }

    /// Latitude and longitude of its town, in 1e-7 degrees.
    #[must_use]
    pub fn town_e7(self) -> (i32, i32) {
        (self.0.2 * 100_000, self.0.3 * 100_000)
    }
}

/// Returns the canonical code of a country: `GB` for `UK`. An unknown code is returned unchanged.
#[must_use]
pub fn country_code(code: &str) -> &str {
    match code {
        "UK" => "GB",
        "EL" => "GR",
        other => other,
    }
}

/// Returns the canonical code of a tax authority: `GB` for `UK` and `gb`, `GB-NIR` for `UK-NIR`. Any other text is returned unchanged.
///
/// The books are recomputed with this function, so its result for a given text must never change.
#[must_use]
pub fn levied_by(code: &str) -> String {
    let parts = code.split_at_checked(2);
    let is_code = |(country, part): &(&str, &str)| {
        country.bytes().all(|letter| letter.is_ascii_alphabetic()) && (part.is_empty() || part.starts_with('-'))
    };
    parts.filter(is_code).map_or_else(
        || code.to_owned(),
        |(country, part)| format!("{}{}", country_code(&country.to_ascii_uppercase()), part.to_ascii_uppercase()),
    )
}

/// Normalises a typed tax jurisdiction: a country, or a subdivision like `US-IL`. Any other text is returned unchanged.
#[must_use]
pub fn jurisdiction(text: &str) -> String {
    let text = text.trim();
    let country = |text: &str| Country::entered(text).ok().map(Country::code);
    match text.split_once('-') {
        Some((of, part)) if of.len() == 2 && !part.is_empty() => {
            country(of).map_or_else(|| text.to_owned(), |code| format!("{code}-{}", part.to_ascii_uppercase()))
        }
        _ => country(text).unwrap_or(text).to_owned(),
    }
}

/// Reduces a name to its letters and digits, in lower case and without accents.
fn folded(name: &str) -> String {
    let mut folded = String::with_capacity(name.len());
    for letter in name.chars().flat_map(char::to_lowercase) {
        match letter {
            'à' | 'á' | 'â' | 'ã' | 'ä' | 'å' => folded.push('a'),
            'ç' | 'č' => folded.push('c'),
            'è' | 'é' | 'ê' | 'ë' => folded.push('e'),
            'ì' | 'í' | 'î' | 'ï' => folded.push('i'),
            'ñ' | 'ń' => folded.push('n'),
            'ò' | 'ó' | 'ô' | 'õ' | 'ö' | 'ø' => folded.push('o'),
            'ù' | 'ú' | 'û' | 'ü' => folded.push('u'),
            'ß' => folded.push_str("ss"),
            '&' => folded.push_str("and"),
            other if other.is_alphanumeric() => folded.push(other),
            _ => {}
        }
    }
    folded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_country_is_known_by_each_of_its_names() {
        for (code, names) in [
            (
                "GB",
                &["GB", "G.B.", "uk", "U.K.", "GBR", "United Kingdom", "Great Britain", "England", "Großbritannien"][..],
            ),
            ("DE", &["de", "Deutschland", "Germany", "Allemagne"]),
            ("US", &["USA", "U.S.A.", "United States", "united states of america"]),
            ("GR", &["EL", "GR", "Greece"]),
            ("CI", &["Côte d'Ivoire", "Ivory Coast"]),
            ("AT", &["Österreich", "Oesterreich", "AUT"]),
            ("KR", &["Korea", "KOR"]),
        ] {
            for name in names {
                assert_eq!(Country::entered(name).map(Country::code).as_deref(), Ok(code), "{name}");
            }
        }
        for wrong in ["", "XX", "Atlantis", "Congo", "G", "-"] {
            assert_eq!(Country::entered(wrong).unwrap_err().reason, Reason::InvalidValue, "{wrong}");
        }
    }

    #[test]
    fn no_code_and_no_name_stands_for_two_countries() {
        let mut names: Vec<&str> = COUNTRIES.iter().flat_map(|row| row.4.split(' ')).collect();
        names.extend(COUNTRIES.iter().flat_map(|row| [row.0, row.1]));
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
        for (code, _, latitude, longitude, _) in COUNTRIES {
            assert!(latitude.abs() < 9_000 && longitude.abs() <= 18_000, "{code}");
            assert_eq!(Country::entered(code).map(Country::code).as_deref(), Ok(code));
        }
    }

    #[test]
    fn jurisdictions_are_countries_or_parts_of_them() {
        for (typed, taken) in
            [("UK", "GB"), ("gb", "GB"), ("us-il", "US-IL"), ("US-OH", "US-OH"), ("EU-OSS", "EU-OSS"), ("XI", "XI")]
        {
            assert_eq!(jurisdiction(typed), taken);
        }
        assert_eq!((country_code("UK"), country_code("DE"), country_code("XX")), ("GB", "DE", "XX"));
    }

    #[test]
    fn an_authority_has_one_code() {
        for (given, taken) in [
            ("GB", "GB"),
            ("UK", "GB"),
            ("uk", "GB"),
            ("EL", "GR"),
            ("UK-NIR", "GB-NIR"),
            ("us-oh", "US-OH"),
            ("EU-OSS", "EU-OSS"),
            ("Ohio", "Ohio"),
            ("é", "é"),
            ("", ""),
        ] {
            assert_eq!(levied_by(given), taken);
        }
    }
}
