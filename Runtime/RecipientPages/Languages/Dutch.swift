// Dutch. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let dutch: String = """
        Afmelden
        Deze link hoort bij e-mails van {sender} over {list}.
        Deze link hoort bij e-mails van {sender}.
        Er is nog niets veranderd. Kies wat u wilt stoppen:
        Afmelden voor {list}
        Andere keuzes: losse onderwerpen of een pauze van 30 dagen
        U bent afgemeld
        {sender} stuurt u geen e-mails meer over {list}.
        Misschien is hij bij het kopiëren afgebroken of veranderd. Open de link in de \
        oorspronkelijke e-mail nog een keer. Er is niets veranderd.
        Als dat niet helpt, beantwoord dan de e-mail en vraag de afzender u niet meer te \
        schrijven.
        Hulp nodig?
        {sender} stuurt u geen e-mails van deze soort meer.
        Uw keuze is ongedaan gemaakt
        Zoals eerder mag {sender} u e-mails sturen.
        Ongedaan maken kan 15 minuten lang en alleen op de pagina die de wijziging meldde. Er is \
        niets veranderd. Wilt u deze e-mails weer krijgen, meld u dan aan bij de afzender.
        Afmelden voor alle e-mails van {sender}
        Als iemand deze e-mail aan u heeft doorgestuurd, is de link van die persoon: de knoppen \
        stoppen diens e-mails, niet de uwe.
        Een bericht dat al onderweg is, kan nog aankomen. U hoeft verder niets te doen.
        Verkeerde knop? U kunt dit 15 minuten lang ongedaan maken.
        Ongedaan maken
        Andere afmeldingen, pauzes of blokkades blijven gelden, dus mogelijk ontvangt u geen \
        e-mails van {sender}.
        Dit kan hier niet meer ongedaan worden gemaakt
        Deze link werkt niet
        Kies welke e-mails u krijgt
        Deze pagina toont hoogstens 32 onderwerpen.
        Een pauze nemen
        30 dagen geen e-mails van {sender} over {list}. Daarna kunnen ze weer komen.
        30 dagen geen e-mails van {sender}. Daarna kunnen ze weer komen.
        30 dagen pauze
        Alles stoppen
        Uw keuze is opgeslagen
        {sender} stuurt u geen e-mails meer over:
        {sender} stuurt u 30 dagen geen e-mails over {list}.
        {sender} stuurt u 30 dagen geen e-mails.
        {sender} stuurt u geen e-mails van deze soort meer.
        Uw keuze is ongedaan gemaakt
        Zoals eerder mag {sender} u e-mails sturen.
        Ongedaan maken kan 15 minuten lang en alleen op de pagina die de wijziging meldde. Er is \
        niets veranderd. Wilt u deze e-mails weer krijgen, meld u dan aan bij de afzender.
        Terug naar de keuzes
        Deze onderwerpen wil ik ontvangen
        Mijn keuzes opslaan
        Er is niets veranderd.
        Gestopt
        Met deze link kunt u gestopte onderwerpen niet weer aanzetten.
        Opnieuw aanmelden
        Deze pagina kan uw keuzes nu niet tonen. Wat u hebt gestopt, blijft gestopt.
        U bent al afgemeld voor {list}.
        U bent al afgemeld voor alle e-mails van {sender}.
        {sender} kan deze e-mails op dit moment niet bij u bezorgen.
        De e-mails zijn gepauzeerd tot {date}.
        Pauze nu beëindigen
        Deze link is verlopen
        Vraag de afzender om een nieuwe link.
        Probeer het opnieuw
        Het is nog niet zeker dat uw keuze is opgeslagen. Ga terug en druk zo meteen nog eens op \
        de knop.
        Uw ontvangstbewijs, om te bewaren:
        Uw antwoord is niet opgeslagen
        Het is te lang of onvolledig. Ga terug en kort het in.
        Ga terug en verstuur het zo dadelijk opnieuw.
        Deze pagina accepteert geen antwoorden.
        We slaan antwoorden pas op nadat u zich hebt afgemeld.
        Uw gegevens zijn gewist en er wordt niets meer over u bewaard.
        Uw abonnementen zijn niet gewijzigd.
        Als u zich afmeldt, stopt de marketingmail. Noodzakelijke berichten, zoals voor een \
        nieuw wachtwoord, blijft u ontvangen.
        Deze link hoort bij marketingmails van {sender}.
        Afmelden voor marketingmails
        {sender} stuurt u geen marketingmails meer.
        U bent al afgemeld voor marketingmails.
        30 dagen geen marketingmails van {sender}. Daarna kunnen ze weer komen.
        {sender} stuurt u 30 dagen geen marketingmails.
        Marketingmails
        Liever een pauze van 30 dagen
        Stuur mij deze e-mails
        Met deze link kunt u gestopte e-mails niet weer aanzetten.
        U bent afgemeld voor alle e-mails van {sender}, behalve serviceberichten, zoals voor het \
        herstellen van uw wachtwoord.
        """
}
