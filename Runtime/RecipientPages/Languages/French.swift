// French. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let french: String = """
        Se désabonner
        Ce lien concerne les e-mails de {sender} sur {list}.
        Ce lien concerne les e-mails de {sender}.
        Rien n’a encore changé. Choisissez ce que vous voulez arrêter :
        Se désabonner de {list}
        Autres choix : certains sujets, ou une pause de 30 jours
        Votre désabonnement est enregistré
        {sender} ne vous enverra plus d’e-mails sur {list}.
        Il a peut-être été coupé ou modifié lors de la copie. Ouvrez encore une fois le lien \
        dans l’e-mail d’origine. Rien n’a changé.
        Si cela ne suffit pas, répondez à l’e-mail et demandez à l’expéditeur de ne plus vous \
        écrire.
        Besoin d’aide ?
        {sender} ne vous enverra plus d’e-mails de ce type.
        Votre choix est annulé
        Comme avant, {sender} peut vous envoyer des e-mails.
        L’annulation est possible pendant 15 minutes et seulement sur la page qui a annoncé le \
        changement. Rien n’a changé. Pour recevoir de nouveau ces e-mails, inscrivez-vous auprès \
        de l’expéditeur.
        Se désabonner de tous les e-mails de {sender}
        Si quelqu’un vous a transféré cet e-mail, le lien est le sien : les boutons arrêtent ses \
        e-mails, pas les vôtres.
        Un message déjà en route peut encore arriver. Vous n’avez rien d’autre à faire.
        Mauvais bouton ? Vous pouvez annuler pendant 15 minutes.
        Annuler
        Les autres désinscriptions, pauses ou blocages restent en vigueur. Il se peut donc que \
        vous ne receviez pas d’e-mails de {sender}.
        Cela ne peut plus être annulé ici
        Ce lien ne fonctionne pas
        Choisissez les e-mails que vous recevez
        Cette page montre 32 sujets au plus.
        Faire une pause
        Aucun e-mail de {sender} sur {list} pendant 30 jours. Ensuite, ils pourront reprendre.
        Aucun e-mail de {sender} pendant 30 jours. Ensuite, ils pourront reprendre.
        Pause de 30 jours
        Tout arrêter
        Votre choix est enregistré
        {sender} ne vous enverra plus d’e-mails sur :
        {sender} ne vous enverra pas d’e-mails sur {list} pendant 30 jours.
        {sender} ne vous enverra pas d’e-mails pendant 30 jours.
        {sender} ne vous enverra plus d’e-mails de ce type.
        Votre choix est annulé
        Comme avant, {sender} peut vous envoyer des e-mails.
        L’annulation est possible pendant 15 minutes et seulement sur la page qui a annoncé le \
        changement. Rien n’a changé. Pour recevoir de nouveau ces e-mails, inscrivez-vous auprès \
        de l’expéditeur.
        Retour aux choix
        Je souhaite recevoir ces sujets
        Enregistrer mes choix
        Rien n’a changé.
        Arrêté
        Ce lien ne permet pas de réactiver les sujets arrêtés.
        Se réinscrire
        Cette page ne peut pas afficher vos choix pour le moment. Ce que vous avez arrêté reste \
        arrêté.
        Vous ne recevez déjà plus {list}.
        Vous ne recevez déjà plus aucun e-mail de {sender}.
        {sender} ne peut pas vous remettre ces e-mails pour le moment.
        Les e-mails sont en pause jusqu’au {date}.
        Mettre fin à la pause
        Ce lien a expiré
        Demandez un nouveau lien à l’expéditeur.
        Veuillez réessayer
        Il n’est pas encore certain que votre choix soit enregistré. Revenez en arrière et \
        appuyez de nouveau sur le bouton dans un instant.
        Votre reçu, à conserver comme preuve :
        Votre réponse n’a pas été enregistrée
        Elle est trop longue ou incomplète. Veuillez revenir en arrière et la raccourcir.
        Veuillez revenir en arrière et la renvoyer dans un instant.
        Cette page n’accepte pas de réponses.
        Nous n’enregistrons les réponses qu’après votre désabonnement.
        Vos données ont été effacées, et rien d’autre n’est conservé à votre sujet.
        Vos abonnements n’ont pas changé.
        La désinscription arrête les e-mails marketing. Vous recevrez toujours les messages \
        essentiels, comme la réinitialisation du mot de passe.
        Ce lien concerne les e-mails marketing de {sender}.
        Se désabonner des e-mails marketing
        {sender} ne vous enverra plus d’e-mails marketing.
        Vous ne recevez déjà plus les e-mails marketing.
        Aucun e-mail marketing de {sender} pendant 30 jours. Ensuite, ils pourront reprendre.
        {sender} ne vous enverra pas d’e-mails marketing pendant 30 jours.
        E-mails marketing
        Faire plutôt une pause de 30 jours
        Je souhaite recevoir ces e-mails
        Ce lien ne permet pas de réactiver les e-mails arrêtés.
        Votre désabonnement vaut pour tous les e-mails de {sender}, sauf les messages de \
        service, comme la réinitialisation du mot de passe.
        """
}
