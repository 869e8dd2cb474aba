// Portuguese. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let portuguese: String = """
        Cancelar a subscrição
        Este link pertence aos e-mails de {sender} sobre {list}.
        Este link pertence aos e-mails de {sender}.
        Nada mudou ainda. Escolha o que quer deixar de receber:
        Cancelar a subscrição de {list}
        Outras opções: alguns temas ou uma pausa de 30 dias
        A sua subscrição foi cancelada
        {sender} não lhe enviará mais e-mails sobre {list}.
        Pode ter sido cortado ou alterado ao ser copiado. Abra mais uma vez o link no e-mail \
        original. Nada mudou.
        Se isso não ajudar, responda ao e-mail e peça ao remetente que deixe de lhe escrever.
        Precisa de ajuda?
        {sender} não lhe enviará mais e-mails deste tipo.
        A sua escolha foi desfeita
        Como antes, {sender} pode enviar-lhe e-mails.
        É possível desfazer durante 15 minutos e apenas na página que anunciou a mudança. Nada \
        mudou. Para voltar a receber estes e-mails, inscreva-se junto do remetente.
        Cancelar todos os e-mails de {sender}
        Se alguém lhe encaminhou este e-mail, o link é dessa pessoa: os botões param os e-mails \
        dela, não os seus.
        Uma mensagem que já está a caminho ainda pode chegar. Não precisa de fazer mais nada.
        Botão errado? Pode desfazer durante 15 minutos.
        Desfazer
        Outros cancelamentos, pausas ou bloqueios continuam em vigor, pelo que poderá não \
        receber e-mails de {sender}.
        Isto já não pode ser desfeito aqui
        Este link não funciona
        Escolha os e-mails que recebe
        Esta página mostra no máximo 32 temas.
        Fazer uma pausa
        Nenhum e-mail de {sender} sobre {list} durante 30 dias. Depois podem voltar a chegar.
        Nenhum e-mail de {sender} durante 30 dias. Depois podem voltar a chegar.
        Pausa de 30 dias
        Cancelar tudo
        A sua escolha está guardada
        {sender} não lhe enviará mais e-mails sobre:
        {sender} não lhe enviará e-mails sobre {list} durante 30 dias.
        {sender} não lhe enviará e-mails durante 30 dias.
        {sender} não lhe enviará mais e-mails deste tipo.
        A sua escolha foi desfeita
        Como antes, {sender} pode enviar-lhe e-mails.
        É possível desfazer durante 15 minutos e apenas na página que anunciou a mudança. Nada \
        mudou. Para voltar a receber estes e-mails, inscreva-se junto do remetente.
        Voltar às opções
        Quero receber estes temas
        Guardar as minhas escolhas
        Nada mudou.
        Cancelado
        Este link não permite reativar temas cancelados.
        Subscrever de novo
        Esta página não consegue mostrar as suas escolhas agora. O que cancelou continua \
        cancelado.
        Já cancelou a subscrição de {list}.
        Já cancelou todos os e-mails de {sender}.
        {sender} não consegue entregar-lhe estes e-mails de momento.
        Os e-mails estão em pausa até {date}.
        Terminar a pausa agora
        Este link expirou
        Peça um novo link ao remetente.
        Tente de novo
        Ainda não é certo que a sua escolha esteja guardada. Volte atrás e carregue de novo no \
        botão dentro de momentos.
        O seu comprovativo, para guardar como prova:
        A sua resposta não foi guardada
        É demasiado longa ou está incompleta. Volte atrás e encurte-a.
        Volte atrás e envie-a novamente dentro de momentos.
        Esta página não aceita respostas.
        Só guardamos respostas depois de cancelar a subscrição.
        Os seus dados foram apagados e nada mais é guardado sobre si.
        As suas subscrições não foram alteradas.
        O cancelamento interrompe os e-mails de marketing. Continuará a receber as mensagens \
        essenciais, como a reposição da palavra-passe.
        Este link pertence aos e-mails de marketing de {sender}.
        Cancelar os e-mails de marketing
        {sender} não lhe enviará mais e-mails de marketing.
        Já cancelou a subscrição dos e-mails de marketing.
        Nenhum e-mail de marketing de {sender} durante 30 dias. Depois podem voltar a chegar.
        {sender} não lhe enviará e-mails de marketing durante 30 dias.
        E-mails de marketing
        Prefiro uma pausa de 30 dias
        Quero receber estes e-mails
        Este link não permite reativar e-mails cancelados.
        Cancelou todos os e-mails de {sender}, exceto mensagens de serviço, como as de reposição \
        da palavra-passe.
        """
}
