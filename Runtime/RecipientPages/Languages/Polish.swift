// Polish. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let polish: String = """
        Rezygnacja z subskrypcji
        Ten link dotyczy e-maili od {sender} na temat {list}.
        Ten link dotyczy e-maili od {sender}.
        Nic się jeszcze nie zmieniło. Wybierz, z czego rezygnujesz:
        Zrezygnuj z: {list}
        Inne możliwości: pojedyncze tematy lub przerwa na 30 dni
        Subskrypcja została anulowana
        {sender} nie będzie już wysyłać Ci e-maili na temat {list}.
        Mógł zostać ucięty lub zmieniony podczas kopiowania. Otwórz link z oryginalnej \
        wiadomości jeszcze raz. Nic się nie zmieniło.
        Jeśli to nie pomoże, odpowiedz na wiadomość i poproś nadawcę, aby przestał do Ciebie \
        pisać.
        Potrzebujesz pomocy?
        {sender} nie będzie już wysyłać Ci e-maili tego rodzaju.
        Twój wybór został cofnięty
        Tak jak wcześniej, {sender} może wysyłać Ci e-maile.
        Cofnąć można w ciągu 15 minut i tylko na stronie, która poinformowała o zmianie. Nic się \
        nie zmieniło. Aby znów otrzymywać te e-maile, zapisz się u nadawcy.
        Zrezygnuj ze wszystkich e-maili od {sender}
        Jeśli ktoś przesłał Ci tę wiadomość dalej, link należy do tej osoby: przyciski \
        zatrzymują jej e-maile, a nie Twoje.
        Wiadomość, która jest już w drodze, może jeszcze dotrzeć. Nie trzeba robić nic więcej.
        Nie ten przycisk? Możesz to cofnąć w ciągu 15 minut.
        Cofnij
        Inne rezygnacje, przerwy lub blokady nadal obowiązują, więc możesz nie otrzymywać \
        e-maili od {sender}.
        Tego nie można już tutaj cofnąć
        Ten link nie działa
        Wybierz, jakie e-maile otrzymujesz
        Ta strona pokazuje najwyżej 32 tematy.
        Przerwa
        Przez 30 dni żadnych e-maili od {sender} na temat {list}. Potem mogą znów przychodzić.
        Przez 30 dni żadnych e-maili od {sender}. Potem mogą znów przychodzić.
        Przerwa na 30 dni
        Rezygnacja ze wszystkiego
        Twój wybór został zapisany
        {sender} nie będzie już wysyłać Ci e-maili na tematy:
        {sender} przez 30 dni nie będzie wysyłać Ci e-maili na temat {list}.
        {sender} przez 30 dni nie będzie wysyłać Ci e-maili.
        {sender} nie będzie już wysyłać Ci e-maili tego rodzaju.
        Twój wybór został cofnięty
        Tak jak wcześniej, {sender} może wysyłać Ci e-maile.
        Cofnąć można w ciągu 15 minut i tylko na stronie, która poinformowała o zmianie. Nic się \
        nie zmieniło. Aby znów otrzymywać te e-maile, zapisz się u nadawcy.
        Wróć do wyboru
        Chcę otrzymywać te tematy
        Zapisz mój wybór
        Nic się nie zmieniło.
        Wyłączony
        Ten link nie pozwala ponownie włączyć wyłączonych tematów.
        Zapisz się ponownie
        Ta strona nie może teraz pokazać Twoich ustawień. Twoje rezygnacje nadal obowiązują.
        Nie otrzymujesz już e-maili na temat {list}.
        Nie otrzymujesz już żadnych e-maili od {sender}.
        {sender} nie może w tej chwili dostarczyć Ci tych e-maili.
        E-maile są wstrzymane do {date}.
        Zakończ przerwę teraz
        Ten link wygasł
        Poproś nadawcę o nowy link.
        Spróbuj ponownie
        Nie ma jeszcze pewności, że Twój wybór został zapisany. Wróć i za chwilę naciśnij \
        przycisk ponownie.
        Twoje potwierdzenie, do zachowania jako dowód:
        Odpowiedź nie została zapisana
        Jest za długa lub niekompletna. Wróć i skróć ją.
        Wróć i wyślij ją ponownie za chwilę.
        Ta strona nie przyjmuje odpowiedzi.
        Odpowiedzi zapisujemy dopiero po rezygnacji z subskrypcji.
        Twoje dane zostały usunięte i nic więcej o Tobie nie przechowujemy.
        Twoje subskrypcje nie zmieniły się.
        Rezygnacja wyłącza wiadomości marketingowe. Niezbędne wiadomości, takie jak resetowanie \
        hasła, będą nadal wysyłane.
        Ten link dotyczy e-maili marketingowych od {sender}.
        Zrezygnuj z e-maili marketingowych
        {sender} nie będzie już wysyłać Ci e-maili marketingowych.
        Nie otrzymujesz już e-maili marketingowych.
        Przez 30 dni żadnych e-maili marketingowych od {sender}. Potem mogą znów przychodzić.
        {sender} przez 30 dni nie będzie wysyłać Ci e-maili marketingowych.
        E-maile marketingowe
        Zamiast tego zrób przerwę na 30 dni
        Chcę otrzymywać te e-maile
        Ten link nie pozwala ponownie włączyć wyłączonych e-maili.
        Rezygnacja obejmuje wszystkie e-maile od {sender} z wyjątkiem wiadomości serwisowych, \
        takich jak resetowanie hasła.
        """
}
