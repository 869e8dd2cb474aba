"""Lists as providers export them, for the import tests and the comparison with a release."""

from urllib.parse import parse_qsl

from api import Api
from cluster import address

# `STAYS` and `LEFT` stand for a new address each.
CLEAR = {
    "ghost": "email,subscribed_to_emails,created_at\nSTAYS,true,2025-06-01\nLEFT,false,2025-06-02",
    "substack": "email,active_subscription,email_disabled\n"
                "STAYS,true,false\nSTAYS,false,false\nLEFT,false,true",
    "braze": '{"email":"STAYS","email_subscribe":"opted_in","push_subscribe":"unsubscribed"}\n'
             '{"email":"LEFT","email_subscribe":"unsubscribed","push_subscribe":"opted_in"}',
    "salesforce": "Email,Status,HasOptedOutOfEmail,DoNotCall\n"
                  "STAYS,Open - Not Contacted,false,true\nLEFT,Working - Contacted,true,false",
    "klaviyo": "Email,Email Marketing Consent,Email Suppressions\nSTAYS,SUBSCRIBED,[]\n"
               'LEFT,SUBSCRIBED,"[""SPAM_COMPLAINT""]"\nLEFT,SUBSCRIBED,"[""A"",""B""]"',
    "marketo": "Email Address,Unsubscribed,Marketing Suspended,Email Invalid\n"
               "STAYS,false,false,false\nLEFT,false,true,false\nLEFT,false,false,true",
    "kit": "email_address,status\nSTAYS,active\nLEFT,cancelled",
    "mailjet": "Email,IsExcludedFromCampaigns,IsOptInPending,IsSpamComplaining\n"
               "STAYS,false,false,false\nLEFT,true,false,false\nLEFT,false,false,true",
    "an account": "email,state,accepts_marketing\nSTAYS,disabled,yes\nLEFT,disabled,no",
    "commas without quotes": "name,email,status\nDoe, Ann,STAYS,active\nDoe, Bo,LEFT,cleaned",
    "words run together": "emailaddress1;donotbulkemail\nSTAYS;0\nLEFT;1",
    "known only by its values": "email,Mitglied\nSTAYS,subscribed\nLEFT,unsubscribed",
    "a switch": "email,marketing_on,subscribed_on\nSTAYS,true,2024-05-01\nLEFT,false,2024-05-01",
    "a time zone": "email,status,Unsubscribe Date (UTC)\nSTAYS,active,\nLEFT,active,2024-05-01",
    "a confirmation beside a state": "email,status,double_opt_in\n"
                                     "STAYS,active,true\nSTAYS,active,false\nLEFT,cleaned,true",
    "a complaint in any column": "email,source,subscribed\nSTAYS,Form,yes\nLEFT,Spam Complaint,yes",
    "acoustic": "Email,Opted Out,Opt In Details\nSTAYS,F,Web form\nLEFT,T,Web form",
    "counts and details of opt-outs": (
        "email,subscribed,bounce_count,No. of emails sent,login_blocked,opt_out_channel\n"
        "STAYS,yes,1,1,yes,sms\nSTAYS,yes,0,7,no,\nLEFT,no,0,2,no,email"),
    "nested": '{"email":"STAYS","consent":{"email":true,"sms":false}}\n'
              '{"email":"LEFT","consent":{"email":false,"sms":true}}',
}

# The list, a value that the refusal shows, and the condition that settles it.
AMBIGUOUS = {
    "a compound": (
        "email,unsubscribed_group_ids\nSTAYS,\nLEFT,4711", "`4711` in 1 row", "2=*"),
    "a compound beside a state": (
        "email,subscribed,lastCampaignBounced\nSTAYS,yes,no\nLEFT,yes,yes", "`no` in 1", "3=yes"),
    "codes": ("email,consent_code\nSTAYS,A\nSTAYS,A\nLEFT,B", "`A` in 2 rows", "consent_code=b"),
    "numbered status": ("email,status\nSTAYS,1\nLEFT,3", "`3` in 1 row", "status=3"),
    "a third state": ("email,status\nSTAYS,subscribed\nLEFT,gone", "`gone` in 1 row", "2=gone"),
    "an exclusion": ("email,excluded_from_sends\nSTAYS,0\nLEFT,1", "`1` in 1 row", "2=1"),
    "a box that is ticked or empty": (
        "email,newsletter\nSTAYS,yes\nLEFT,", "`(empty)` in 1 row", "newsletter="),
    "an opt-out date of some mail": (
        "email,weekly_digest_unsubscribed_at\nSTAYS,\nLEFT,2024-05-01",
        "`(a date)` in 1 row", "2=*"),
    "the last opt-out": (
        "email,last_unsubscribed_at\nSTAYS,\nLEFT,2024-05-01", "`(a date)` in 1 row", "2=*"),
    "a confirmation": (
        "email,email_opt_in_confirmed\nSTAYS,true\nLEFT,false", "`false` in 1 row", "2=false"),
    "double opt-in": ("email,double_opt_in\nSTAYS,1\nLEFT,0", "`0` in 1 row", "2=0"),
    "deliverability": (
        "email,EMAIL_DELIVERABILITY_STATUS_\nSTAYS,D\nLEFT,U", "`U` in 1 row", "2=U"),
    "a known value beside the chosen one": (
        "email,unsubscribed\nSTAYS,false\nLEFT,true\nLEFT,maybe", "`maybe` in 1 row", "2=maybe"),
    "json": ('{"email":"STAYS","subscription":{"state":7}}\n'
             '{"email":"LEFT","subscription":{"state":9}}', "`9` in 1 row", "subscription.state=9"),
}

Record = tuple[str, str, str]
MARKETING: Record = ("*", "*", "unsubscribe")
NEWS: Record = ("marketing", "news", "unsubscribe")
LOG = "email,stream,topic,reason,created_at\nLEFT,{},2026-03-01".format
NOTE = "email;Grund\nLEFT;{}".format

# A list of one recipient, the import's parameters, and what is stored. `login` is essential.
FLAGGED: dict[str, tuple[str, str, Record]] = {
    "a log": (LOG("marketing,news,unsubscribe"), "stream=*", MARKETING),
    "a log of transactional mail": (LOG("transactional,,unsubscribe"), "stream=*", MARKETING),
    "a log in JSON": (
        '{"email":"LEFT","stream":"marketing","topic":"news","reason":"unsubscribe"}',
        "stream=*", MARKETING),
    "a block in a log": (
        LOG("transactional,receipts,manual"), "stream=*", ("transactional", "receipts", "manual")),
    "a log with a named column": (
        LOG("marketing,news,unsubscribe"), "stream=*&stream_column=stream", NEWS),
    "a log for one stream": (LOG("marketing,news,unsubscribe"), "stream=marketing", NEWS),
    "an export": (
        "email,stream,topic,reason,since\nLEFT,marketing,news,unsubscribe,2026-03-01T09:00:00.000Z",
        "stream=*", NEWS),
    "nested records": (
        '{"address":"LEFT","recipient":"00112233445566778899aabbccddeeff","records":[{"stream":"*",'
        '"topic":"*","reason":"legal","suppressed":true}],"history":[]}',
        "stream=*", ("*", "*", "legal")),
    "an end date": (
        "email,reason,expires_at\nLEFT,hard-bounce,2020-03-01", "stream=*",
        ("*", "*", "hard_bounce")),
    "topics alone": (
        "email,list\nLEFT,news", "stream=marketing&topic_column=list&reason=unsubscribe", NEWS),
    "topics after an ID": (
        "email,group_id,group\nLEFT,41,news", "stream=marketing&topic_column=group",
        ("marketing", "news", "import")),
    "topics in JSON": (
        '{"email":"LEFT","list":"news","reason":"unsubscribe"}',
        "stream=marketing&topic_column=list", NEWS),
    "topics beside ignored streams": (
        "email,stream,list,reason\nLEFT,outbound,news,unsubscribe",
        "stream=marketing&stream_column=none&topic_column=list", NEWS),
    "a renamed stream column": (
        "email,Kind,Theme,reason,since\nLEFT,marketing,news,unsubscribe,2026-03-01T09:00:00.000Z",
        "stream=*&topic_column=Theme", NEWS),
    "topics for all mail": (
        "email,id,list\nLEFT,41,news", "stream=*&topic_column=list&reason=unsubscribe", MARKETING),
    "topics for all mail in JSON": (
        '{"email":"LEFT","list":"news","reason":"unsubscribe"}', "stream=*&topic_column=list",
        MARKETING),
    "ignored streams for all mail": (
        "email,Kind,list,reason\nLEFT,marketing,news,unsubscribe",
        "stream=*&stream_column=none&topic_column=list", MARKETING),
    "a number in a note": (
        NOTE("450 Mails im Jahr sind zu viel"), "stream=*&reason=unsubscribe", MARKETING),
    "a number in a note beside a state": (
        "email,active,reason\nLEFT,1,Note: 550 euros wasted", "stream=*&reason=unsubscribe",
        MARKETING),
    "a reply": (
        NOTE("550 5.1.1 no such user"), "stream=*&reason=unsubscribe", ("*", "*", "hard_bounce")),
    "a reply about a policy": (
        NOTE("550 5.7.1 go away"), "stream=*&reason=unsubscribe", ("*", "*", "import")),
    "a reply that proves nothing": (
        NOTE("554 transaction failed"), "stream=*&reason=hard_bounce", ("*", "*", "import")),
    "a known reason": (NOTE("spam"), "stream=*&reason=unsubscribe", ("*", "*", "complaint")),
    "an essential status": ("email,status\nLEFT,unsubscribed", "stream=login", MARKETING),
    "an essential answer": ("email,opted_out\nLEFT,yes", "stream=login", MARKETING),
    "an essential date": ("email,unsubscribed_at\nLEFT,2026-03-01", "stream=login", MARKETING),
    "an essential consent": ('{"email":"LEFT","subscribed":false}', "stream=login", MARKETING),
    "an essential stream in a column": (
        "email,stream,topic,unsubscribed\nLEFT,login,*,true", "", MARKETING),
    "an essential stream in JSON": (
        '{"email":"LEFT","stream":"login","topic":"*","unsubscribed":true}', "", MARKETING),
    "a stated block of an essential stream": (
        "email,unsubscribed\nLEFT,true", "stream=login&reason=manual", ("login", "*", "manual")),
}


def as_flags(query: str) -> list[str]:
    """The command-line flags for an import's query parameters."""
    return [f"--{name.replace('_', '-')}={value}" for name, value in parse_qsl(query)]


def records(api: Api, who: str) -> list[Record]:
    """What is stored about a recipient."""
    return sorted((mark["stream"], mark["topic"], mark["reason"]) for mark in api.marks(who))


class People:
    """A list with new addresses in it, as text and as a file."""

    def __init__(self, template, folder):
        self.stays, self.left, self.text = [], [], template + "\n"
        for word, people in (("STAYS", self.stays), ("LEFT", self.left)):
            while word in self.text:
                people.append(address())
                self.text = self.text.replace(word, people[-1], 1)
        self.file = folder / "list"
        self.file.write_text(self.text)

    def denied(self, api):
        """The people of the list whom the node denies."""
        everyone = self.stays + self.left
        return [who for who, result in zip(everyone, api.check_many(everyone))
                if result["decision"] == "deny"]
