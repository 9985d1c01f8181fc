"""Parse the timestamps of loggers, wrappers, and exports."""

import re
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final, NamedTuple

# A placeholder for syslog and klog timestamps, which have no year. It's a leap year so that February 29 is valid.
NO_YEAR: Final = 1972

_MONTHS: Final = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_DATES: Final = (
    r"\d{4}[-/]\d\d[-/]\d\d",
    r"[A-Z][a-z]{2} {1,2}\d\d?(?:,? \d{4})?",  # syslog, Kibana
    r"\d\d?[/.]\d\d?[/.]\d{4}",  # spreadsheets
    r"[IWEF]\d{4}",  # klog
)
TIMESTAMP: Final = re.compile(
    rf"(?P<date>{'|'.join(_DATES)})(?:T|,? (?:@ )?)(?P<hour>\d\d?):(?P<minute>\d\d):(?P<second>\d\d(?:[.,]\d{{1,9}})?)"
    r"(?: (?P<half>[AP]M))?(?P<zone>Z| ?[+-]\d\d:?\d\d| UTC)?"
)
_EPOCH: Final = re.compile(r"(\d{10})\.?(\d{0,9})")


class Timestamp(NamedTuple):
    """`seconds` is the time since the epoch as if the clock showed UTC. `zone` is the UTC offset, if it's known."""

    seconds: float
    zone: float | None


def find_timestamp(text: str) -> Timestamp | None:
    """Return the first timestamp in `text`."""
    match = TIMESTAMP.search(text)
    return timestamp_of(match) if match else None


def parse_timestamp(value: str) -> Timestamp | None:
    """Parse a field that holds a date and time, or a Unix time in any unit from seconds to nanoseconds."""
    if epoch := _EPOCH.fullmatch(value):
        return Timestamp(float(f"{epoch[1]}.{epoch[2]}"), 0)
    return find_timestamp(value)


def timestamp_of(match: re.Match[str]) -> Timestamp | None:
    """Convert a match that has the groups of `TIMESTAMP`. Returns None if the date is invalid."""
    date, hour, minute, second, half, zone = match.group("date", "hour", "minute", "second", "half", "zone")
    midnight = _midnight(date)
    if midnight is None:
        return None
    hours = int(hour) % 12 + (12 if half == "PM" else 0) if half else int(hour)
    seconds = midnight + hours * 3600 + int(minute) * 60 + float(second.replace(",", "."))
    return Timestamp(seconds, _utc_offset(zone.strip()) if zone else None)


def with_year(time: float, year: int) -> float:
    """Move a time that has no year into `year`. Other times are returned unchanged."""
    moment = datetime.fromtimestamp(time, UTC)
    if moment.year != NO_YEAR:
        return time
    return time + (moment.replace(year=year, day=1) - moment.replace(day=1)).total_seconds()


def _utc_offset(zone: str) -> float:
    if zone in ("Z", "UTC"):
        return 0
    offset = int(zone[1:3]) * 3600 + int(zone[-2:]) * 60
    return -offset if zone[0] == "-" else offset


@lru_cache(maxsize=64)
def _midnight(date: str) -> float | None:
    try:
        year, month, day = _year_month_day(date)
        return datetime(year, month, day, tzinfo=UTC).timestamp() if 1970 < year < 3000 else None
    except ValueError:
        return None


def _year_month_day(date: str) -> tuple[int, int, int]:
    numbers = [int(number) for number in re.findall(r"\d+", date)]
    if date[:3].isalpha():
        day, year, *_ = *numbers, NO_YEAR
        return year, _MONTHS.index(date[:3]) + 1, day
    if date[0].isalpha():
        return NO_YEAR, *divmod(numbers[0], 100)
    first, second, third = numbers
    if date[:4].isdigit():
        return first, second, third
    is_day_first = "." in date or first > 12
    return (third, second, first) if is_day_first else (third, first, second)
