//! The local signs of currencies. A sign never chooses the currency: it only must agree with the row's.

use std::{collections::HashMap, sync::LazyLock};

use tercet_money::Currency;

/// Each line has a code and its signs, without their dots and blanks.
const CLDR: &str = include_str!("../cldr/signs.txt");

/// Usual forms that CLDR lacks. The Japanese and Korean code pages have their sign at the byte of the backslash.
const FURTHER: &str = r"BYN р руб
CHF Fr SFr
CNY 元 RMB
HKD 元
INR Rs ₨
JPY 円 \
KRW 원 \
KZT тг
RSD din дин
RUB р руб
THB บาท
TWD 元
VND đ VNĐ";

/// By the currency's code.
static SIGNS: LazyLock<HashMap<&str, Vec<&str>>> = LazyLock::new(|| {
    let mut all: HashMap<_, Vec<_>> = HashMap::new();
    let lines = CLDR.lines().filter(|it| !it.starts_with('#'));
    for (code, signs) in lines
        .chain(FURTHER.lines())
        .filter_map(|it| it.split_once(' '))
    {
        all.entry(code).or_default().extend(signs.split(' '));
    }
    all
});

/// Whether `unit` is the code or a sign of this currency.
pub(crate) fn is_of(unit: &str, currency: Currency) -> bool {
    let (unit, code) = (unit.replace('.', ""), currency.code());
    let iso = iso_currency::Currency::from_code(code);
    let symbol = iso
        .map(|it| it.symbol().symbol.replace('.', ""))
        .unwrap_or_default();
    // As in `US$` and `CN¥`.
    let has_country = |sign: char| {
        symbol.contains(sign)
            && unit
                .strip_suffix(sign)
                .is_some_and(|it| code.starts_with(it))
    };
    let lower_case = unit.to_lowercase();
    // A single Latin letter keeps its case: `5k` is not five kyats.
    let is_unit =
        |sign: &str| sign == unit || (sign.len() > 1 && sign.to_lowercase() == lower_case);
    let mut local = SIGNS.get(code).into_iter().flatten().copied();
    is_unit(code)
        || is_unit(&symbol)
        || local.any(is_unit)
        || ['$', '¥', '£'].into_iter().any(has_country)
}

/// Whether `text` is the code or a sign of any currency. A single Latin letter is more often a unit, such as litres.
#[cfg(feature = "workbooks")]
pub(crate) fn is_of_any(text: &str) -> bool {
    let text = text.replace('.', "");
    text.len() > 1
        && (Currency::parse(&text).is_ok() || SIGNS.values().flatten().any(|it| *it == text))
}

#[cfg(test)]
mod tests {
    use encoding_rs::{EUC_KR, SHIFT_JIS, WINDOWS_1251};

    use super::*;
    use crate::{Cell, Numbers, Problem, Record, text};

    fn minor(cell: &[u8], code: &str) -> Option<i64> {
        let (text, currency) = (text::cell(cell), Currency::parse(code).unwrap());
        let amount = Numbers::new(None, b';').amount(Cell::new(1, "", &text), currency);
        amount.ok().map(|it| it.minor)
    }

    #[test]
    fn local_sign_is_read_only_in_its_own_currency() {
        for (code, expected, forms) in [
            ("RUB", 125_000, "1 250р.|1 250,00 руб.|1250 Р|1\u{a0}250 ₽"),
            ("UAH", 125_000, "1 250 грн|1250 Грн.|₴1250"),
            ("TRY", 125_000, "1.250,00 TL|1250tl|₺1.250,00"),
            ("JPY", 1_250, "\\1,250|￥１，２５０|1,250円"),
            ("KRW", 1_250, "\\1,250|￦1,250|1,250원"),
            ("TWD", 125_000, "NT$1250|1250元"),
            ("GBP", 890, "￡8.90"),
            ("CAD", 890, "8,90 $ CA|CA$8.90"),
            ("RON", 890, "8,90 lei"),
            ("PEN", 5_000, "S/.50|S/ 50"),
            ("INR", 50_000, "₹.500"),
            ("ZMW", 500, "K5|5 ZK"),
            ("PKR", 5_000, "Rs.50|₨.50"),
            ("SAR", -890, "\u{61c}-8.90 ر.س.\u{200f}"),
        ] {
            for form in forms.split('|') {
                assert_eq!(minor(form.as_bytes(), code), Some(expected), "{form}");
                let written = text::cell(form.as_bytes());
                let dollar = Currency::parse("USD").unwrap();
                assert!(
                    !crate::amount::Written::split(&written).is_in(dollar),
                    "{form}"
                );
            }
        }
    }

    #[test]
    fn text_that_resembles_a_sign_is_refused() {
        for (code, form) in [
            ("MMK", "5k"),
            ("MMK", "5K"),
            ("ZMW", "(5 K)"),
            ("LSL", "5M"),
            ("DKK", "50 kr.-"),
            ("DKK", "50 kr. -"),
            ("RUB", "50 р.-"),
            ("RUB", "5 тыс. руб."),
            ("RUB", "5 р. 50"),
            ("UAH", "5 р."),
            ("JPY", "5万円"),
            ("JPY", "5元"),
            ("CHF", "Fr. 50.-"),
        ] {
            assert_eq!(minor(form.as_bytes(), code), None, "{form}");
        }
    }

    #[test]
    fn sign_is_read_in_the_code_page_of_its_country() {
        for (encoding, row, code, expected) in [
            (SHIFT_JIS, "緑茶のセット;¥1,250", "JPY", 1_250),
            (EUC_KR, "녹차 선물 세트;￦1,250", "KRW", 1_250),
            (WINDOWS_1251, "Tea;1 250р.", "RUB", 125_000),
            (WINDOWS_1251, "Tea;1 250 грн", "UAH", 125_000),
            (EUC_KR, "Tea;1250원", "KRW", 1_250),
            (WINDOWS_1251, "Зелёный чай;1 250р.", "RUB", 125_000),
        ] {
            let file = encoding
                .encode(&format!("name;price\n{row}\n"))
                .0
                .into_owned();
            let is_header = |it: &Record<'_>| Ok((it.cells[0] == b"name").then_some(()));
            let ((), mut records) = crate::open_as(
                file.as_slice(),
                Some(crate::Encoding(encoding)),
                is_header,
                Problem::new("", ""),
            )
            .unwrap();
            let mut last = None;
            while let Some(record) = records.read().unwrap() {
                last = minor(record.cells[1], code);
            }
            assert_eq!(last, Some(expected), "{row}");
        }
    }
}
