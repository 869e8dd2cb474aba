// Italian. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let italian: String = """
        Annulla l’iscrizione
        Questo link riguarda le e-mail di {sender} su {list}.
        Questo link riguarda le e-mail di {sender}.
        Non è ancora cambiato nulla. Scegli che cosa interrompere:
        Annulla l’iscrizione a {list}
        Altre scelte: singoli argomenti o una pausa di 30 giorni
        La tua iscrizione è annullata
        {sender} non ti invierà più e-mail su {list}.
        Potrebbe essere stato tagliato o modificato durante la copia. Apri ancora una volta il \
        link nell’e-mail originale. Non è cambiato nulla.
        Se non basta, rispondi all’e-mail e chiedi al mittente di non scriverti più.
        Serve aiuto?
        {sender} non ti invierà più e-mail di questo tipo.
        La tua scelta è annullata
        Come prima, {sender} può inviarti e-mail.
        Si può annullare per 15 minuti e solo nella pagina che ha comunicato la modifica. Non è \
        cambiato nulla. Per ricevere di nuovo queste e-mail, iscriviti presso il mittente.
        Annulla l’iscrizione a tutte le e-mail di {sender}
        Se qualcuno ti ha inoltrato questa e-mail, il link è suo: i pulsanti fermano le sue \
        e-mail, non le tue.
        Un messaggio già in viaggio può ancora arrivare. Non devi fare altro.
        Pulsante sbagliato? Puoi annullare per 15 minuti.
        Annulla
        Le altre disiscrizioni, pause o blocchi restano validi, quindi potresti non ricevere \
        e-mail da {sender}.
        Qui non si può più annullare
        Questo link non funziona
        Scegli quali e-mail ricevere
        Questa pagina mostra al massimo 32 argomenti.
        Fare una pausa
        Nessuna e-mail di {sender} su {list} per 30 giorni. Poi potranno arrivare di nuovo.
        Nessuna e-mail di {sender} per 30 giorni. Poi potranno arrivare di nuovo.
        Pausa di 30 giorni
        Interrompere tutto
        La tua scelta è salvata
        {sender} non ti invierà più e-mail su:
        {sender} non ti invierà e-mail su {list} per 30 giorni.
        {sender} non ti invierà e-mail per 30 giorni.
        {sender} non ti invierà più e-mail di questo tipo.
        La tua scelta è annullata
        Come prima, {sender} può inviarti e-mail.
        Si può annullare per 15 minuti e solo nella pagina che ha comunicato la modifica. Non è \
        cambiato nulla. Per ricevere di nuovo queste e-mail, iscriviti presso il mittente.
        Torna alle scelte
        Voglio ricevere questi argomenti
        Salva le mie scelte
        Non è cambiato nulla.
        Interrotto
        Questo link non permette di riattivare gli argomenti interrotti.
        Iscriviti di nuovo
        Questa pagina ora non può mostrare le tue scelte. Ciò che hai interrotto resta \
        interrotto.
        Hai già annullato l’iscrizione a {list}.
        Hai già annullato l’iscrizione a tutte le e-mail di {sender}.
        {sender} al momento non può recapitarti queste e-mail.
        Le e-mail sono in pausa fino al {date}.
        Termina subito la pausa
        Questo link è scaduto
        Chiedi un nuovo link al mittente.
        Riprova
        Non è ancora certo che la tua scelta sia salvata. Torna indietro e premi di nuovo il \
        pulsante tra un momento.
        La tua ricevuta, da conservare come prova:
        La risposta non è stata salvata
        È troppo lunga o incompleta. Si prega di tornare indietro e accorciarla.
        Si prega di tornare indietro e inviarla di nuovo tra poco.
        Questa pagina non accetta risposte.
        Salviamo le risposte solo dopo l’annullamento dell’iscrizione.
        I dati personali sono stati cancellati e non viene conservato altro.
        Le iscrizioni non sono cambiate.
        La disiscrizione interrompe le e-mail di marketing. I messaggi essenziali, come la \
        reimpostazione della password, continueranno ad arrivare.
        Questo link riguarda le e-mail di marketing di {sender}.
        Annulla l’iscrizione alle e-mail di marketing
        {sender} non ti invierà più e-mail di marketing.
        Hai già annullato l’iscrizione alle e-mail di marketing.
        Nessuna e-mail di marketing da {sender} per 30 giorni. Poi potranno arrivare di nuovo.
        {sender} non ti invierà e-mail di marketing per 30 giorni.
        E-mail di marketing
        Preferisco una pausa di 30 giorni
        Voglio ricevere queste e-mail
        Questo link non può riattivare le e-mail interrotte.
        Hai annullato l’iscrizione a tutte le e-mail di {sender}, tranne i messaggi di servizio, \
        come quelli per reimpostare la password.
        """
}
