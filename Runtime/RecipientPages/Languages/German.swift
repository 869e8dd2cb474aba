// German. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let german: String = """
        Abmelden
        Dieser Link gehört zu E-Mails von {sender} zum Thema {list}.
        Dieser Link gehört zu E-Mails von {sender}.
        Noch hat sich nichts geändert. Wählen Sie, was Sie abbestellen möchten:
        {list} abbestellen
        Weitere Möglichkeiten: einzelne Themen oder 30 Tage Pause
        Sie sind abgemeldet
        {sender} schickt Ihnen keine E-Mails mehr zum Thema {list}.
        Vielleicht wurde er beim Kopieren gekürzt oder verändert. Bitte öffnen Sie den Link in \
        der ursprünglichen E-Mail noch einmal. Es hat sich nichts geändert.
        Wenn das nicht hilft, antworten Sie auf die E-Mail und bitten Sie den Absender, Ihnen \
        nicht mehr zu schreiben.
        Brauchen Sie Hilfe?
        {sender} schickt Ihnen keine E-Mails dieser Art mehr.
        Ihre Wahl ist zurückgenommen
        Wie zuvor darf {sender} Ihnen E-Mails schicken.
        Zurücknehmen geht 15 Minuten lang und nur auf der Seite, die die Änderung gemeldet hat. \
        Es hat sich nichts geändert. Wenn Sie diese E-Mails wieder bekommen möchten, melden Sie \
        sich beim Absender an.
        Alle E-Mails von {sender} abbestellen
        Wenn jemand Ihnen diese E-Mail weitergeleitet hat, gehört der Link dieser Person: Die \
        Knöpfe stoppen deren E-Mails, nicht Ihre.
        Eine Nachricht, die schon unterwegs ist, kann noch ankommen. Sie müssen nichts weiter \
        tun.
        Falscher Knopf? Sie können das 15 Minuten lang zurücknehmen.
        Zurücknehmen
        Andere Abmeldungen, Pausen oder Sperren gelten weiter. Daher erhalten Sie möglicherweise \
        keine E-Mails von {sender}.
        Das lässt sich hier nicht mehr zurücknehmen
        Dieser Link funktioniert nicht
        Wählen Sie, welche E-Mails Sie bekommen
        Diese Seite zeigt höchstens 32 Themen.
        Pause machen
        30 Tage lang keine E-Mails von {sender} zu {list}. Danach können sie wieder kommen.
        30 Tage lang keine E-Mails von {sender}. Danach können sie wieder kommen.
        30 Tage Pause
        Alles abbestellen
        Ihre Wahl ist gespeichert
        {sender} schickt Ihnen keine E-Mails mehr zu:
        {sender} schickt Ihnen 30 Tage lang keine E-Mails zu {list}.
        {sender} schickt Ihnen 30 Tage lang keine E-Mails.
        {sender} schickt Ihnen keine E-Mails dieser Art mehr.
        Ihre Wahl ist zurückgenommen
        Wie zuvor darf {sender} Ihnen E-Mails schicken.
        Zurücknehmen geht 15 Minuten lang und nur auf der Seite, die die Änderung gemeldet hat. \
        Es hat sich nichts geändert. Wenn Sie diese E-Mails wieder bekommen möchten, melden Sie \
        sich beim Absender an.
        Zurück zur Auswahl
        Diese Themen möchte ich erhalten
        Auswahl speichern
        Es hat sich nichts geändert.
        Abbestellt
        Mit diesem Link lassen sich abbestellte Themen nicht wieder bestellen.
        Erneut anmelden
        Diese Seite kann Ihre Auswahl gerade nicht anzeigen. Was Sie abbestellt haben, bleibt \
        abbestellt.
        Sie haben {list} bereits abbestellt.
        Sie haben bereits alle E-Mails von {sender} abbestellt.
        {sender} kann Ihnen diese E-Mails zurzeit nicht zustellen.
        Die E-Mails sind bis zum {date} pausiert.
        Pause jetzt beenden
        Dieser Link ist abgelaufen
        Bitten Sie den Absender um einen neuen Link.
        Bitte versuchen Sie es noch einmal
        Es ist noch nicht sicher, dass Ihre Wahl gespeichert ist. Bitte gehen Sie zurück und \
        drücken Sie den Knopf gleich noch einmal.
        Ihr Beleg zum Aufbewahren:
        Ihre Antwort wurde nicht gespeichert
        Sie ist zu lang oder unvollständig. Bitte gehen Sie zurück und kürzen Sie sie.
        Bitte gehen Sie zurück und senden Sie sie gleich noch einmal.
        Diese Seite nimmt keine Antworten an.
        Wir speichern Antworten erst nach Ihrer Abmeldung.
        Ihre Daten wurden gelöscht, und es wird nichts Weiteres über Sie gespeichert.
        Ihre Abonnements haben sich nicht geändert.
        Mit der Abmeldung enden Werbe-E-Mails. Wichtige Nachrichten, etwa zum Zurücksetzen Ihres \
        Passworts, erhalten Sie weiterhin.
        Dieser Link gehört zu Werbe-E-Mails von {sender}.
        Werbe-E-Mails abbestellen
        {sender} schickt Ihnen keine Werbe-E-Mails mehr.
        Sie haben Werbe-E-Mails bereits abbestellt.
        30 Tage lang keine Werbe-E-Mails von {sender}. Danach können sie wieder kommen.
        {sender} schickt Ihnen 30 Tage lang keine Werbe-E-Mails.
        Werbe-E-Mails
        Stattdessen 30 Tage Pause machen
        Diese E-Mails möchte ich erhalten
        Mit diesem Link lassen sich abbestellte E-Mails nicht wieder einschalten.
        Sie haben alle E-Mails von {sender} abbestellt, außer Servicenachrichten, etwa zum \
        Zurücksetzen des Passworts.
        """
}
